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
          CapacityRequest declares a need for resources (section 6.1). It lives in the namespace of the pod that owns it, so that
          deletion of the pod collects it; requests without a pod (kubectl, CI, Kueue) hold their capacity until they are deleted.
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
            description: CapacityRequestSpec says which one node share is needed (section
              6.1). One request stands for one pod; there is no count.
            properties:
              alternatives:
                description: |-
                  Alternatives are further sets of ANDed requirements, each as good as Requirements: the remaining
                  nodeSelectorTerms of a pod's required node affinity, which Kubernetes ORs. Requirements holds the first.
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
                            description: Values are compared with the label's value.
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
                description: |-
                  AntiAffinity lists topology keys in whose domains at most one pod of the same set may stand: the pod's required
                  anti-affinity against its own labels.
                items:
                  description: AntiAffinity keeps the members of one set apart.
                  properties:
                    set:
                      description: 'Set identifies which pods exclude each other:
                        a hash of namespace and selector.'
                      maxLength: 63
                      type: string
                    topologyKey:
                      description: TopologyKey is the node label in whose domains
                        at most one member may stand.
                      maxLength: 317
                      minLength: 1
                      type: string
                  required:
                  - topologyKey
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              group:
                description: Group is set for a member of a gang or of a set that
                  has to share a topology domain.
                properties:
                  minCount:
                    description: MinCount is how many members have to run together;
                      0 means that any number is useful.
                    format: int32
                    minimum: 0
                    type: integer
                  name:
                    description: 'Name is unique in the cluster: "<namespace>/<name>"
                      for a group that a pod names.'
                    maxLength: 317
                    minLength: 1
                    type: string
                  topologyKey:
                    description: |-
                      TopologyKey, when set, asks for all members in one domain of this key; the roll-up turns it into the requirement
                      {key, Same} (section 8).
                    maxLength: 317
                    type: string
                required:
                - name
                type: object
              priority:
                description: Priority is the value of the pod's PriorityClass.
                format: int32
                type: integer
              requirements:
                description: |-
                  Requirements are ANDed node label requirements. The operator Same does not exist here: it is made from Group in the
                  roll-up.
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
                      description: Values are compared with the label's value.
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
                description: Resources are what the pod requests of one node.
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
                    - message: every quantity must be positive
                      rule: self.all(k, sign(quantity(string(self[k]))) > 0)
                type: object
              tolerations:
                description: 'Tolerations are the pod''s tolerations: a tainted offering
                  is launched only for what tolerates it.'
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
              topologySpread:
                description: TopologySpread is copied from the pod's topologySpreadConstraints.
                items:
                  description: TopologySpread asks to spread pods of one profile over
                    the domains of a topology key.
                  properties:
                    maxSkew:
                      description: MaxSkew is the largest allowed difference between
                        the fullest and the emptiest domain, in pods.
                      format: int32
                      minimum: 1
                      type: integer
                    minDomains:
                      description: 'MinDomains is the pod''s minDomains: with fewer
                        domains than this the emptiest counts as zero.'
                      format: int32
                      minimum: 1
                      type: integer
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
            description: CapacityRequestStatus is written once.
            properties:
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
    served: true
    storage: true
    subresources:
      status: {}
