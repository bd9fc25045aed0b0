---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    api-approved.kubernetes.io: unapproved, the group is that of the paper's labels
    controller-gen.kubebuilder.io/version: v0.21.0
  name: virtualnodeslices.loadbalance.k8s.io
spec:
  group: loadbalance.k8s.io
  names:
    categories:
    - loadbalance
    kind: VirtualNodeSlice
    listKind: VirtualNodeSliceList
    plural: virtualnodeslices
    shortNames:
    - vnslice
    singular: virtualnodeslice
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.watchGroup
      name: Group
      type: string
    - jsonPath: .spec.member
      name: Member
      type: string
    - jsonPath: .spec.counts.owned
      name: Owned
      type: integer
    - jsonPath: .spec.counts.incoming
      name: Incoming
      type: integer
    - jsonPath: .spec.counts.draining
      name: Draining
      type: integer
    - jsonPath: .spec.epoch
      name: Epoch
      type: integer
    - description: Behind Epoch while the member catches up
      jsonPath: .status.settled
      name: Settled
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.session
      name: Session
      priority: 1
      type: string
    - jsonPath: .status.leaving
      name: Leaving
      priority: 1
      type: boolean
    - jsonPath: .spec.owned
      name: VNs
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          VirtualNodeSlice is what one member of a WatchGroup has to do with which Virtual Nodes (section 6.3.3). The coordinator
          writes the spec, the member the status; both on the condition that the object is still the one that they read.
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
            description: VirtualNodeSliceSpec is the coordinator's word to one session
              of a member.
            properties:
              claim:
                description: Claim names the coordinator whose view the slice is part
                  of.
                maxLength: 253
                type: string
              counts:
                description: Counts are the sizes of the sets, for people.
                properties:
                  draining:
                    format: int32
                    type: integer
                  incoming:
                    format: int32
                    type: integer
                  owned:
                    format: int32
                    type: integer
                required:
                - draining
                - incoming
                - owned
                type: object
              draining:
                description: 'Draining is what the member is to give up: it starts
                  nothing new there and finishes what it is at.'
                items:
                  description: Order tells a member to do something about some Virtual
                    Nodes; the epoch identifies it.
                  properties:
                    epoch:
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of Virtual Nodes as ascending ranges, for example "0-4,7". Half of 100,000 Virtual Nodes, with
                        no two of them neighbours, take 300 kB; Balanced assignments take a few bytes.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              epoch:
                description: Epoch is that of the last change of the slice.
                format: int64
                minimum: 0
                type: integer
              grants:
                description: Grants say what has to be in the member's cache before
                  it starts on the newest parts of Owned.
                items:
                  description: Grant makes a member the owner of some Virtual Nodes.
                  properties:
                    epoch:
                      format: int64
                      type: integer
                    known:
                      description: |-
                        Known is how far the member's caches must have come before it may start. If it is missing, nobody could tell, and
                        the member lists.
                      properties:
                        versions:
                          additionalProperties:
                            type: string
                          description: Versions are by resource, "resource.group",
                            or "resource" for the core group.
                          type: object
                      type: object
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of Virtual Nodes as ascending ranges, for example "0-4,7". Half of 100,000 Virtual Nodes, with
                        no two of them neighbours, take 300 kB; Balanced assignments take a few bytes.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              incoming:
                description: Incoming is what the member is to own soon, and lists
                  and watches already.
                items:
                  description: Order tells a member to do something about some Virtual
                    Nodes; the epoch identifies it.
                  properties:
                    epoch:
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of Virtual Nodes as ascending ranges, for example "0-4,7". Half of 100,000 Virtual Nodes, with
                        no two of them neighbours, take 300 kB; Balanced assignments take a few bytes.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              member:
                description: 'Member is the member''s name in the group: the name
                  of its Pod, if it runs in one.'
                maxLength: 189
                minLength: 1
                type: string
              owned:
                description: Owned is what the member reconciles.
                maxLength: 600000
                pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                type: string
              session:
                description: 'Session is the life of the member that is spoken to:
                  the holder of its Lease.'
                maxLength: 253
                type: string
              watchGroup:
                description: WatchGroup is the name of the group, in the same namespace.
                maxLength: 63
                minLength: 1
                type: string
            required:
            - epoch
            - member
            - watchGroup
            type: object
            x-kubernetes-validations:
            - message: watchGroup is immutable
              rule: self.watchGroup == oldSelf.watchGroup
            - message: member is immutable
              rule: self.member == oldSelf.member
          status:
            description: VirtualNodeSliceStatus is the member's word. It counts if
              it is that of the session which the slice speaks to.
            properties:
              epoch:
                description: Epoch is the last epoch of the slice that the member
                  has acted on.
                format: int64
                type: integer
              leaving:
                description: Leaving is the member's wish to be relieved of everything
                  before it stops.
                type: boolean
              released:
                description: 'Released answers spec.draining: the member has ended
                  all work there.'
                items:
                  description: Release is a member's word that it has ended all work
                    on some Virtual Nodes and will start none.
                  properties:
                    epoch:
                      description: Epoch is that of the order to drain.
                      format: int64
                      type: integer
                    known:
                      description: Known becomes that of the next owner's grant.
                      properties:
                        versions:
                          additionalProperties:
                            type: string
                          description: Versions are by resource, "resource.group",
                            or "resource" for the core group.
                          type: object
                      type: object
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of Virtual Nodes as ascending ranges, for example "0-4,7". Half of 100,000 Virtual Nodes, with
                        no two of them neighbours, take 300 kB; Balanced assignments take a few bytes.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 100000
                type: array
                x-kubernetes-list-type: atomic
              session:
                description: Session is the session of the member that speaks.
                maxLength: 253
                type: string
              settled:
                description: Settled is the epoch up to which no read waits any more.
                format: int64
                type: integer
              unfiltered:
                description: |-
                  Unfiltered are the resources of which the API server sends the member what it did not select, "resource.group", or
                  "resource" for the core group. Nothing is decided by it.
                items:
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              warm:
                description: 'Warm answers spec.incoming: the member has them in its
                  caches.'
                items:
                  description: Order tells a member to do something about some Virtual
                    Nodes; the epoch identifies it.
                  properties:
                    epoch:
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of Virtual Nodes as ascending ranges, for example "0-4,7". Half of 100,000 Virtual Nodes, with
                        no two of them neighbours, take 300 kB; Balanced assignments take a few bytes.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: metadata.name must be spec.watchGroup and spec.member, joined by
            a dot
          rule: self.metadata.name == self.spec.watchGroup + '.' + self.spec.member
    selectableFields:
    - jsonPath: .spec.watchGroup
    served: true
    storage: true
    subresources:
      status: {}
