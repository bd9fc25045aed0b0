---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    api-approved.kubernetes.io: unapproved, the group is that of the paper's labels
    controller-gen.kubebuilder.io/version: v0.21.0
  name: watchgroups.loadbalance.k8s.io
spec:
  group: loadbalance.k8s.io
  names:
    categories:
    - loadbalance
    kind: WatchGroup
    listKind: WatchGroupList
    plural: watchgroups
    shortNames:
    - wg
    singular: watchgroup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: How many Virtual Nodes there are
      jsonPath: .spec.virtualNodes
      name: VNs
      type: integer
    - jsonPath: .status.members
      name: Members
      type: integer
    - jsonPath: .status.owned
      name: Owned
      type: integer
    - jsonPath: .status.moving
      name: Moving
      type: integer
    - jsonPath: .status.unowned
      name: Unowned
      type: integer
    - description: Objects that take part and have no label yet
      jsonPath: .status.unlabelledObjects
      name: Unlabelled
      type: integer
    - description: 'True if no object takes part: the condition Empty says why'
      jsonPath: .status.conditions[?(@.type=="Empty")].status
      name: Empty
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.epoch
      name: Epoch
      priority: 1
      type: integer
    - jsonPath: .spec.selector
      name: Selector
      priority: 1
      type: string
    - jsonPath: .spec.assignment
      name: Assignment
      priority: 1
      type: string
    - jsonPath: .spec.handoff
      name: Handoff
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].status
      name: Accepted
      priority: 1
      type: string
    - jsonPath: .status.unownedVirtualNodes
      name: Unowned Set
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          WatchGroup is a set of members, the replicas of one controller, that share the objects of some resources. The members' Leases, Pods and
          VirtualNodeSlices are in its namespace. The objects may be in any namespace, unless spec.namespaces limits them.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: WatchGroupSpec has the resources of a controller, and how
              their objects are divided among the members.
            properties:
              assignment:
                default: Balanced
                description: Assignment maps shards to members.
                enum:
                - Balanced
                - ConsistentHash
                type: string
              handoff:
                default: Exclusive
                description: Handoff is how shards move to another member.
                enum:
                - Exclusive
                - Eventual
                type: string
              hash:
                default: CRC32
                description: Hash maps an object's hash key to its shard. It is immutable.
                  Selector ShardRange ignores it.
                enum:
                - CRC32
                type: string
              lease:
                default:
                  leaseDuration: 15s
                  renewDeadline: 9s
                  requestTimeout: 5s
                  retryPeriod: 2s
                description: Lease has the durations of the members' Leases.
                properties:
                  leaseDuration:
                    default: 15s
                    description: |-
                      LeaseDuration is how long after its last renewal a member counts as stopped. It must be whole seconds, as in a
                      Lease.
                    type: string
                    x-kubernetes-validations:
                    - message: must be whole seconds, at least 1s and at most 1h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h') && duration(self).getMilliseconds() % 1000
                        == 0
                  renewDeadline:
                    default: 9s
                    description: RenewDeadline is how long a member works after it
                      has sent its last successful renewal.
                    type: string
                    x-kubernetes-validations:
                    - message: must be positive
                      rule: duration(self) > duration('0s')
                  requestTimeout:
                    default: 5s
                    description: RequestTimeout is the longest time of a write by
                      a member.
                    type: string
                    x-kubernetes-validations:
                    - message: must be positive
                      rule: duration(self) > duration('0s')
                  retryPeriod:
                    default: 2s
                    description: RetryPeriod is the time between two renewals.
                    type: string
                    x-kubernetes-validations:
                    - message: must be positive
                      rule: duration(self) > duration('0s')
                type: object
                x-kubernetes-validations:
                - message: 'renewDeadline plus requestTimeout must be shorter than
                    leaseDuration: a write could land after another member took over'
                  rule: duration(self.renewDeadline) + duration(self.requestTimeout)
                    < duration(self.leaseDuration)
                - message: retryPeriod must be shorter than renewDeadline
                  rule: duration(self.retryPeriod) < duration(self.renewDeadline)
              namespaces:
                description: |-
                  Namespaces limits the group to the objects in these namespaces, and to cluster-scoped objects. No other object is labelled, or
                  sent to the webhook. The cache of each member has to be limited to them, too. If it is empty, the group covers all namespaces.
                items:
                  maxLength: 63
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  type: string
                maxItems: 256
                type: array
                x-kubernetes-list-type: set
              newcomerGrace:
                default: 10s
                description: |-
                  NewcomerGrace is how long a new member gets only shards without an owner. So in a rolling update, each
                  shard moves once.
                type: string
                x-kubernetes-validations:
                - message: must not be negative
                  rule: duration(self) >= duration('0s')
              optIn:
                description: |-
                  OptIn is one policy for all resources, which stored groups may have. In new groups, set optIn of each resource instead.
                  Annotated and None override All, which is the default of the resources' optIn. With None, no object is labelled.
                  To select all objects, set this field to All. To give the resources different policies, remove it in the same change, or set it to All.
                  The API server refuses to remove Annotated or None if all objects would then take part.
                enum:
                - All
                - Annotated
                - None
                type: string
              resources:
                description: |-
                  Resources are those that the members reconcile, and those that they own. An object has one shard, so
                  groups with selector Labels that share a resource must have the same virtualNodes and hash. Without resources,
                  no object is labelled, and members divide keys that they compute.
                items:
                  description: Resource is a resource of the API, with a policy which
                    of its objects take part.
                  properties:
                    group:
                      default: ""
                      description: Group is the API group, "" for the core group.
                      maxLength: 253
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                      type: string
                    optIn:
                      default: All
                      description: |-
                        OptIn selects the objects that take part. All: every object. Annotated: objects with the annotation
                        loadbalance.k8s.io/loadbalanced: "true" or a loadbalance.k8s.io/hash-key, and objects whose controller owner
                        takes part. Owned: only objects whose controller owner takes part. A labelled object keeps its label, and takes
                        part until it is deleted. With selector ShardRange, OptIn must be All.
                      enum:
                      - All
                      - Annotated
                      - Owned
                      type: string
                    resource:
                      description: Resource is the plural name.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                  required:
                  - resource
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - group
                - resource
                x-kubernetes-list-type: map
              returnGrace:
                default: 0s
                description: |-
                  ReturnGrace is how long a stopped member keeps its shards, as it may return with the same name, like in
                  a StatefulSet. Their objects are not reconciled meanwhile. With 0s, they move to other members at once.
                type: string
                x-kubernetes-validations:
                - message: must not be negative
                  rule: duration(self) >= duration('0s')
              selector:
                default: Labels
                description: |-
                  Selector is how members select the objects of their shards. It is immutable. With ShardRange, a shard is a range
                  of the API server's hash, all objects of the resources take part, and none is labelled. If the API server's feature gate
                  ShardedListAndWatch is off, each member receives all objects, and drops those that it does not own.
                enum:
                - Labels
                - ShardRange
                type: string
              shardKey:
                description: |-
                  ShardKey is the field that selector ShardRange hashes. It is immutable. With Namespace, objects are in the same shard as
                  their owner; all resources have to be namespaced. UID is for a single resource whose objects own no objects of the group.
                enum:
                - UID
                - Namespace
                type: string
              virtualNodes:
                default: 1000
                description: |-
                  VirtualNodes is the number of shards into which the objects are divided. It is immutable. With at least ten for each member, no member has
                  more than 1.1 times the mean.
                format: int32
                maximum: 100000
                minimum: 1
                type: integer
            type: object
            x-kubernetes-validations:
            - message: 'virtualNodes is immutable: every labelled object carries a
                number that depends on it'
              rule: self.virtualNodes == oldSelf.virtualNodes
            - message: 'handoff: Eventual is for groups with resources: members that
                divide keys rely on one owner at any time'
              rule: self.handoff != 'Eventual' || (has(self.resources) && size(self.resources)
                > 0)
            - message: 'hash is immutable: every labelled object carries a number
                that depends on it'
              rule: self.hash == oldSelf.hash
            - fieldPath: .selector
              message: 'selector is immutable: it decides in which Virtual Node an
                object is'
              rule: self.selector == oldSelf.selector
            - fieldPath: .shardKey
              message: 'shardKey is immutable: it decides in which Virtual Node an
                object is'
              rule: '!has(self.shardKey) || !has(oldSelf.shardKey) || self.shardKey
                == oldSelf.shardKey'
            - message: shardKey is required with selector ShardRange, and has no meaning
                without
              rule: has(self.shardKey) == (self.selector == 'ShardRange')
            - fieldPath: .resources
              message: optIn must be All for every resource with selector ShardRange,
                which selects by a hash and not by annotations or owners
              rule: self.selector != 'ShardRange' || !has(self.resources) || self.resources.all(r,
                r.optIn == 'All')
            - fieldPath: .resources
              message: 'optIn must be All or Annotated for at least one resource:
                if every resource is Owned, no object takes part'
              rule: '!has(self.resources) || size(self.resources) == 0 || self.resources.exists(r,
                r.optIn != ''Owned'')'
            - fieldPath: .assignment
              message: 'assignment ConsistentHash does not go with selector ShardRange,
                as it scatters Virtual Nodes over more ranges than a selector may
                have: it must be Balanced'
              rule: self.selector != 'ShardRange' || self.assignment == 'Balanced'
            - fieldPath: .resources
              message: 'selector ShardRange is for groups with resources: members
                that divide keys need no selector'
              rule: self.selector != 'ShardRange' || (has(self.resources) && size(self.resources)
                > 0)
            - fieldPath: .resources
              message: 'several resources do not go with shardKey UID, as an object
                and what it owns have different UIDs: there must be one'
              rule: '!has(self.shardKey) || self.shardKey != ''UID'' || (has(self.resources)
                && size(self.resources) == 1)'
            - fieldPath: .optIn
              messageExpression: 'self.optIn + '' does not go with selector ShardRange,
                which selects every object: leave it out'''
              rule: '!has(self.optIn) || self.optIn == ''All'' || self.selector !=
                ''ShardRange'''
            - fieldPath: .optIn
              messageExpression: 'self.optIn + '' applies to all resources, and does
                not go with another optIn of a resource: remove spec.optIn in the
                same change, or set it to All'''
              rule: '!has(self.optIn) || self.optIn == ''All'' || !has(self.resources)
                || self.resources.all(r, r.optIn == ''All'') || self.resources.all(r,
                r.optIn == self.optIn)'
            - fieldPath: .optIn
              messageExpression: '''without the stored value '' + oldSelf.optIn +
                '', every object would take part: keep it, or set it to All if you
                want that'''
              rule: '!has(oldSelf.optIn) || oldSelf.optIn == ''All'' || has(self.optIn)
                || !has(self.resources) || size(self.resources) == 0 || self.resources.exists(r,
                r.optIn != ''All'')'
          status:
            description: WatchGroupStatus is the last state that the coordinator has
              observed. The coordinator decides nothing by it.
            properties:
              conditions:
                description: Conditions are Accepted, Unowned, Moving, Unlabelled,
                  Empty, LabelledLate and Unprotected, and Unfiltered with selector
                  ShardRange.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              epoch:
                description: Epoch is the last change of any slice.
                format: int64
                type: integer
              members:
                default: 0
                description: Members is how many members hold their Lease.
                format: int32
                type: integer
              moving:
                default: 0
                description: Moving is how many shards are moving to another member.
                format: int32
                type: integer
              observedGeneration:
                description: ObservedGeneration is the generation of the spec that
                  the status describes.
                format: int64
                type: integer
              oldestUnlabelled:
                description: OldestUnlabelled is when the oldest of them was created.
                format: date-time
                type: string
              owned:
                default: 0
                description: Owned is how many shards have an owner, including those
                  that are about to move.
                format: int32
                type: integer
              transferableResources:
                description: |-
                  TransferableResources are the resources whose objects members may transfer to the shard of their parent, such as
                  "replicasets.apps". These are the resources that no other group labels: its members could be working on the object.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: set
              unlabelledObjects:
                default: 0
                description: UnlabelledObjects is how many objects take part and have
                  no valid label.
                format: int32
                type: integer
              unowned:
                default: 0
                description: Unowned is how many shards have no owner.
                format: int32
                type: integer
              unownedObjects:
                default: 0
                description: |-
                  UnownedObjects is how many objects are in shards without an owner. They are counted after the shards have had no owner
                  for ten seconds.
                format: int32
                type: integer
              unownedVirtualNodes:
                description: UnownedVirtualNodes are their numbers.
                maxLength: 600000
                pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name must be a DNS label: it is part of its members''
            names'
          rule: size(self.metadata.name) <= 63 && self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
    served: true
    storage: true
    subresources:
      status: {}
