---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: capacityrequests.fleet.lucy.sh
spec:
  group: fleet.lucy.sh
  names:
    categories:
    - fleet
    kind: CapacityRequest
    listKind: CapacityRequestList
    plural: capacityrequests
    shortNames:
    - cr
    singular: capacityrequest
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .spec.resources.requests.nvidia\.com/gpu
      name: GPU
      type: string
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.resources.requests.cpu
      name: CPU
      priority: 1
      type: string
    - jsonPath: .spec.resources.requests.memory
      name: Memory
      priority: 1
      type: string
    - jsonPath: .spec.group.name
      name: Group
      priority: 1
      type: string
    - jsonPath: .metadata.ownerReferences[?(@.kind=="Pod")].name
      name: Pod
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          CapacityRequest requests resources for one pod, which owns it: the request is deleted with the pod. A request without a pod keeps its capacity
          until it is deleted.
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
            description: CapacityRequestSpec describes the resources that one pod
              needs of a node.
            properties:
              alternatives:
                description: Alternatives are more sets of ANDed requirements. A node
                  has to meet Requirements or one of them. Their order does not matter.
                items:
                  description: RequirementSet is a set of ANDed requirements.
                  properties:
                    requirements:
                      items:
                        description: NodeSelectorRequirement is a requirement on a
                          node label.
                        properties:
                          key:
                            description: Key is the label key.
                            maxLength: 317
                            minLength: 1
                            type: string
                          operator:
                            description: Operator is one of In, NotIn, Exists, DoesNotExist,
                              Gt, Lt.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            - Gt
                            - Lt
                            type: string
                          values:
                            description: Values that the operator compares with the
                              label's value.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 256
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                        x-kubernetes-validations:
                        - message: values must not be empty when operator is In or
                            NotIn
                          rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                            && size(self.values) > 0 : true'
                        - message: values must be empty when operator is Exists or
                            DoesNotExist
                          rule: 'self.operator in [''Exists'',''DoesNotExist''] ?
                            !has(self.values) || size(self.values) == 0 : true'
                        - message: values must hold exactly one integer when operator
                            is Gt or Lt
                          rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values)
                            && size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                            : true'
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - requirements
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              antiAffinity:
                description: AntiAffinity is the pod's required anti-affinity to pods
                  like itself.
                items:
                  description: AntiAffinity allows one pod of a set in each domain.
                  properties:
                    set:
                      description: 'Set identifies the pods that exclude each other:
                        a hash of namespace and selector, or a host port.'
                      maxLength: 63
                      type: string
                    topologyKey:
                      description: TopologyKey is the node label whose values are
                        the domains.
                      maxLength: 317
                      minLength: 1
                      type: string
                  required:
                  - topologyKey
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              avoids:
                description: 'Avoids is the pod''s required anti-affinity to other
                  pods: the domain of each term must have no pod of its set.'
                items:
                  description: PodTerm is a term of affinity or anti-affinity to a
                    set of other pods.
                  properties:
                    set:
                      description: 'Set identifies the pods that the term selects:
                        a hash of namespaces and selector.'
                      maxLength: 63
                      minLength: 1
                      type: string
                    topologyKey:
                      description: TopologyKey is the node label whose values are
                        the domains.
                      maxLength: 317
                      minLength: 1
                      type: string
                  required:
                  - set
                  - topologyKey
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              devices:
                description: Devices are the pod's ResourceClaims.
                properties:
                  claims:
                    description: |-
                      Claims is a JSON list with spec.devices of each claim, without the configuration. It is text, so that no client parses its
                      quantities when it lists requests. It is empty if the claims are too large.
                    maxLength: 32768
                    type: string
                  counts:
                    additionalProperties:
                      format: int64
                      type: integer
                    description: Counts is the part of resources.requests that counts
                      the claims' devices by class. It is used for nodes whose devices
                      are unknown.
                    maxProperties: 15
                    type: object
                  selective:
                    description: Selective is true if the claims have selectors or
                      request a capacity. Counts then does not show whether a node
                      serves them.
                    type: boolean
                type: object
              exclusions:
                description: Exclusions are the new nodes that the scheduler rejects
                  for a constraint that the other fields do not express. They are
                  not launched for the pod.
                items:
                  description: Exclusion describes new nodes that the scheduler's
                    filters reject.
                  properties:
                    offerings:
                      description: Offerings are the names of the nodes' offerings.
                        Without any, it applies to all offerings.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 1024
                      type: array
                      x-kubernetes-list-type: atomic
                    requirements:
                      description: Requirements are ANDed. They select the nodes by
                        their labels, such as the zone.
                      items:
                        description: NodeSelectorRequirement is a requirement on a
                          node label.
                        properties:
                          key:
                            description: Key is the label key.
                            maxLength: 317
                            minLength: 1
                            type: string
                          operator:
                            description: Operator is one of In, NotIn, Exists, DoesNotExist,
                              Gt, Lt.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            - Gt
                            - Lt
                            type: string
                          values:
                            description: Values that the operator compares with the
                              label's value.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 256
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                        x-kubernetes-validations:
                        - message: values must not be empty when operator is In or
                            NotIn
                          rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                            && size(self.values) > 0 : true'
                        - message: values must be empty when operator is Exists or
                            DoesNotExist
                          rule: 'self.operator in [''Exists'',''DoesNotExist''] ?
                            !has(self.values) || size(self.values) == 0 : true'
                        - message: values must hold exactly one integer when operator
                            is Gt or Lt
                          rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values)
                            && size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                            : true'
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              group:
                description: Group is set for pods that have to start together, or
                  to share a topology domain.
                properties:
                  minCount:
                    description: MinCount is how many pods have to start together.
                      0 means that any number may start.
                    format: int32
                    minimum: 0
                    type: integer
                  name:
                    description: Name is <namespace>/<name> with the request's namespace.
                      Other names get this namespace as a prefix.
                    maxLength: 317
                    minLength: 1
                    type: string
                  topologyKey:
                    description: TopologyKey is a node label. If it is set, all pods
                      have to run in one of its domains.
                    maxLength: 317
                    type: string
                required:
                - name
                type: object
              joins:
                description: 'Joins is the pod''s required affinity to other pods:
                  the domain of each term has to have a pod of its set.'
                items:
                  description: PodTerm is a term of affinity or anti-affinity to a
                    set of other pods.
                  properties:
                    set:
                      description: 'Set identifies the pods that the term selects:
                        a hash of namespaces and selector.'
                      maxLength: 63
                      minLength: 1
                      type: string
                    topologyKey:
                      description: TopologyKey is the node label whose values are
                        the domains.
                      maxLength: 317
                      minLength: 1
                      type: string
                  required:
                  - set
                  - topologyKey
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              lighterPreferences:
                description: LighterPreferences are the other terms of the pod's preferred
                  node affinity. A term counts more than all lighter ones together.
                items:
                  description: Preference is a term of a preferred node affinity.
                  properties:
                    requirements:
                      description: Requirements are ANDed.
                      items:
                        description: NodeSelectorRequirement is a requirement on a
                          node label.
                        properties:
                          key:
                            description: Key is the label key.
                            maxLength: 317
                            minLength: 1
                            type: string
                          operator:
                            description: Operator is one of In, NotIn, Exists, DoesNotExist,
                              Gt, Lt.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            - Gt
                            - Lt
                            type: string
                          values:
                            description: Values that the operator compares with the
                              label's value.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 256
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                        x-kubernetes-validations:
                        - message: values must not be empty when operator is In or
                            NotIn
                          rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                            && size(self.values) > 0 : true'
                        - message: values must be empty when operator is Exists or
                            DoesNotExist
                          rule: 'self.operator in [''Exists'',''DoesNotExist''] ?
                            !has(self.values) || size(self.values) == 0 : true'
                        - message: values must hold exactly one integer when operator
                            is Gt or Lt
                          rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values)
                            && size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                            : true'
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    weight:
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                  required:
                  - requirements
                  - weight
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              orderedTerms:
                description: |-
                  OrderedTerms are the terms of the pod's required node affinity in their order, if it has several. A new node meets the first one that
                  is in stock, at any price.
                items:
                  description: RequirementSet is a set of ANDed requirements.
                  properties:
                    requirements:
                      items:
                        description: NodeSelectorRequirement is a requirement on a
                          node label.
                        properties:
                          key:
                            description: Key is the label key.
                            maxLength: 317
                            minLength: 1
                            type: string
                          operator:
                            description: Operator is one of In, NotIn, Exists, DoesNotExist,
                              Gt, Lt.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            - Gt
                            - Lt
                            type: string
                          values:
                            description: Values that the operator compares with the
                              label's value.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 256
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                        x-kubernetes-validations:
                        - message: values must not be empty when operator is In or
                            NotIn
                          rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                            && size(self.values) > 0 : true'
                        - message: values must be empty when operator is Exists or
                            DoesNotExist
                          rule: 'self.operator in [''Exists'',''DoesNotExist''] ?
                            !has(self.values) || size(self.values) == 0 : true'
                        - message: values must hold exactly one integer when operator
                            is Gt or Lt
                          rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values)
                            && size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                            : true'
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - requirements
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              preemptAfter:
                description: |-
                  PreemptAfter is set by drover-scheduler if the pod waits for a new node instead of preempting pods that would lose work. The pod
                  preempts them after this time, or as soon as the request has the condition LaunchRefused.
                format: date-time
                type: string
              preferences:
                description: |-
                  Preferences are sets of ANDed requirements: the terms of the pod's preferred node affinity with the highest weight. A node that meets one
                  of them is preferred if it costs little more. A preference for on-demand nodes counts at any price.
                items:
                  description: RequirementSet is a set of ANDed requirements.
                  properties:
                    requirements:
                      items:
                        description: NodeSelectorRequirement is a requirement on a
                          node label.
                        properties:
                          key:
                            description: Key is the label key.
                            maxLength: 317
                            minLength: 1
                            type: string
                          operator:
                            description: Operator is one of In, NotIn, Exists, DoesNotExist,
                              Gt, Lt.
                            enum:
                            - In
                            - NotIn
                            - Exists
                            - DoesNotExist
                            - Gt
                            - Lt
                            type: string
                          values:
                            description: Values that the operator compares with the
                              label's value.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 256
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                        x-kubernetes-validations:
                        - message: values must not be empty when operator is In or
                            NotIn
                          rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                            && size(self.values) > 0 : true'
                        - message: values must be empty when operator is Exists or
                            DoesNotExist
                          rule: 'self.operator in [''Exists'',''DoesNotExist''] ?
                            !has(self.values) || size(self.values) == 0 : true'
                        - message: values must hold exactly one integer when operator
                            is Gt or Lt
                          rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values)
                            && size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                            : true'
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - requirements
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              priority:
                description: Priority is the value of the pod's PriorityClass.
                format: int32
                type: integer
              requirements:
                description: Requirements are ANDed requirements on node labels.
                items:
                  description: NodeSelectorRequirement is a requirement on a node
                    label.
                  properties:
                    key:
                      description: Key is the label key.
                      maxLength: 317
                      minLength: 1
                      type: string
                    operator:
                      description: Operator is one of In, NotIn, Exists, DoesNotExist,
                        Gt, Lt.
                      enum:
                      - In
                      - NotIn
                      - Exists
                      - DoesNotExist
                      - Gt
                      - Lt
                      type: string
                    values:
                      description: Values that the operator compares with the label's
                        value.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 256
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - key
                  - operator
                  type: object
                  x-kubernetes-validations:
                  - message: values must not be empty when operator is In or NotIn
                    rule: 'self.operator in [''In'',''NotIn''] ? has(self.values)
                      && size(self.values) > 0 : true'
                  - message: values must be empty when operator is Exists or DoesNotExist
                    rule: 'self.operator in [''Exists'',''DoesNotExist''] ? !has(self.values)
                      || size(self.values) == 0 : true'
                  - message: values must hold exactly one integer when operator is
                      Gt or Lt
                    rule: 'self.operator in [''Gt'',''Lt''] ? has(self.values) &&
                      size(self.values) == 1 && self.values[0].matches(''^-?[0-9]+$'')
                      : true'
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              resources:
                description: Resources that the pod requests.
                properties:
                  requests:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: Requests maps a resource name to a positive quantity.
                    maxProperties: 15
                    type: object
                    x-kubernetes-validations:
                    - message: a resource name must have 1 to 317 characters
                      rule: self.all(k, size(k) > 0 && size(k) <= 317)
                    - message: every quantity must be positive
                      rule: self.all(k, !string(self[k]).startsWith('-'))
                    - message: every quantity must be positive
                      rule: self.all(k, string(self[k]) != '0')
                    - message: a quantity's exponent must have at most two digits
                      rule: self.all(k, !string(self[k]).matches('e...'))
                    - message: a quantity's exponent must have at most two digits
                      rule: self.all(k, !string(self[k]).matches('E...'))
                type: object
              slowOfferings:
                description: |-
                  SlowOfferings are the names of offerings that start too slowly for a pod that waits for a new node. They count as one more exclusion,
                  as far as the limits on a request's size allow. The manager removes them at the time preemptAfter, and ignores them without it.
                items:
                  maxLength: 63
                  type: string
                maxItems: 1024
                type: array
                x-kubernetes-list-type: atomic
              tolerations:
                description: Tolerations are the pod's tolerations. Nodes with taints
                  are launched only for pods that tolerate them.
                items:
                  description: |-
                    The pod this Toleration is attached to tolerates any taint that matches
                    the triple <key,value,effect> using the matching operator <operator>.
                  properties:
                    effect:
                      description: |-
                        Effect indicates the taint effect to match. Empty means match all taint effects.
                        When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                      type: string
                    key:
                      description: |-
                        Key is the taint key that the toleration applies to. Empty means match all taint keys.
                        If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                      type: string
                    operator:
                      description: |-
                        Operator represents a key's relationship to the value.
                        Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                        Exists is equivalent to wildcard for value, so that a pod can
                        tolerate all taints of a particular category.
                        Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                      type: string
                    tolerationSeconds:
                      description: |-
                        TolerationSeconds represents the period of time the toleration (which must be
                        of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                        it is not set, which means tolerate the taint forever (do not evict). Zero and
                        negative values will be treated as 0 (evict immediately) by the system.
                      format: int64
                      type: integer
                    value:
                      description: |-
                        Value is the taint value the toleration matches to.
                        If the operator is Exists, the value should be empty, otherwise just a regular string.
                      type: string
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: operator must be Exists, Equal, Lt or Gt
                  rule: self.all(t, !has(t.operator) || t.operator in ['', 'Exists',
                    'Equal', 'Lt', 'Gt'])
                - message: effect must be NoSchedule, PreferNoSchedule, NoExecute
                    or empty
                  rule: self.all(t, !has(t.effect) || t.effect in ['', 'NoSchedule',
                    'PreferNoSchedule', 'NoExecute'])
                - message: key must have 1 to 317 characters, or operator must be
                    Exists
                  rule: 'self.all(t, has(t.key) && size(t.key) > 0 ? size(t.key) <=
                    317 : has(t.operator) && t.operator == ''Exists'')'
                - message: value must not be longer than 63 characters
                  rule: self.all(t, !has(t.value) || size(t.value) <= 63)
              topologySpread:
                description: TopologySpread has the pod's topologySpreadConstraints,
                  and its preferred anti-affinity to pods like itself.
                items:
                  description: TopologySpread spreads a set of pods over the domains
                    of a topology key.
                  properties:
                    honorTaints:
                      description: 'HonorTaints is true for nodeTaintsPolicy Honor:
                        nodes whose taints the pod does not tolerate do not count.'
                      type: boolean
                    ignoreAffinity:
                      description: IgnoreAffinity is true if nodes count even if they
                        do not meet the requirements, as for nodeAffinityPolicy Ignore.
                      type: boolean
                    maxSkew:
                      description: MaxSkew is the largest allowed difference between
                        the numbers of pods in two domains.
                      format: int32
                      minimum: 1
                      type: integer
                    minDomains:
                      description: 'MinDomains is the pod''s minDomains: with fewer
                        domains, the smallest number of pods in a domain counts as
                        0.'
                      format: int32
                      minimum: 1
                      type: integer
                    set:
                      description: 'Set identifies the pods that are counted: a hash
                        of namespace and selector. Without it, these are the pods
                        with the same request.'
                      maxLength: 63
                      type: string
                    topologyKey:
                      description: TopologyKey is the node label whose values are
                        the domains.
                      maxLength: 317
                      minLength: 1
                      type: string
                    whenUnsatisfiable:
                      description: WhenUnsatisfiable is DoNotSchedule or ScheduleAnyway.
                      enum:
                      - DoNotSchedule
                      - ScheduleAnyway
                      type: string
                  required:
                  - maxSkew
                  - topologyKey
                  - whenUnsatisfiable
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
            type: object
          status:
            description: CapacityRequestStatus is set by the manager.
            properties:
              conditions:
                description: |-
                  Conditions has the condition Accepted, with the status False, while the autoscaler does not accept the cluster's demand.
                  A request with spec.preemptAfter gets the condition LaunchRefused if the autoscaler launches no node for it.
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
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              phase:
                description: Phase is Pending or Acknowledged.
                enum:
                - Pending
                - Acknowledged
                type: string
                x-kubernetes-validations:
                - message: 'phase only moves forward: Acknowledged cannot become Pending'
                  rule: '!(oldSelf == ''Acknowledged'' && self == ''Pending'')'
            type: object
            x-kubernetes-validations:
            - message: 'phase only moves forward: it cannot be removed'
              rule: '!has(oldSelf.phase) || has(self.phase)'
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.preemptAfter
    served: true
    storage: true
    subresources:
      status: {}
