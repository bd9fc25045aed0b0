---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: availablecapacities.fleet.lucy.sh
spec:
  group: fleet.lucy.sh
  names:
    categories:
    - fleet
    kind: AvailableCapacity
    listKind: AvailableCapacityList
    plural: availablecapacities
    shortNames:
    - ac
    singular: availablecapacity
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.requirements[?(@.key=="node.kubernetes.io/instance-type")].values[0]
      name: Instance Type
      type: string
    - jsonPath: .spec.availableCount
      name: Available
      type: integer
    - jsonPath: .spec.cost
      name: Cost
      type: number
    - jsonPath: .spec.availability
      name: Availability
      type: string
    - jsonPath: .spec.stock
      name: Stock
      type: string
    - jsonPath: .spec.supportsAtomicProvisioning
      name: Atomic
      priority: 1
      type: boolean
    - jsonPath: .spec.estimatedProvisioningTime
      name: ETA
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: AvailableCapacity is an eventually consistent estimate of the
          nodes that could be provisioned. The admission check for Kueue uses it.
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
            description: AvailableCapacitySpec describes nodes that could be provisioned.
              It is an estimate, not a reservation.
            properties:
              availability:
                description: Availability is the confidence in AvailableCount.
                enum:
                - High
                - Medium
                - Low
                - None
                type: string
              availableCount:
                description: AvailableCount is the number of nodes that the stock
                  and the limits of the cluster leave.
                format: int32
                minimum: 0
                type: integer
              cost:
                description: Cost of one node for one hour, in the fleet's currency.
                minimum: 0
                type: number
              dryRun:
                description: 'DryRun is true if the autoscaler launches no nodes,
                  whatever the stock: it has policy.dryRun, or no provider.'
                type: boolean
              estimatedProvisioningTime:
                description: EstimatedProvisioningTime is the time from the launch
                  of a node until it is Ready.
                type: string
              limits:
                description: Limits are the limits of the cluster that count any of
                  these nodes, the tightest first.
                items:
                  description: OfferingLimit is a limit of the autoscaler's policy,
                    of a NodePool or of a CapacityQuota.
                  properties:
                    exempt:
                      description: Exempt is how many nodes at most can be launched
                        where the limit does not apply, for example in another zone.
                      format: int32
                      minimum: 0
                      type: integer
                    left:
                      description: Left is how much more may be launched.
                      minimum: 0
                      type: number
                    name:
                      description: Name describes the limit. All AvailableCapacity
                        with this name share what is left.
                      type: string
                    perNode:
                      description: PerNode is how much of it one node uses at least,
                        unless the node is exempt.
                      minimum: 0
                      type: number
                    resource:
                      description: Resource is the resource that the limit counts,
                        with CPUs in thousandths. It is empty if the limit counts
                        machines or cost.
                      type: string
                    varies:
                      description: Varies is true if the nodes do not all use the
                        same amount. Then only a launch shows how much they use.
                      type: boolean
                  required:
                  - left
                  - name
                  - perNode
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              namesHash:
                description: |-
                  NamesHash identifies the list of offerings at Position, so that a reader can see whether it has all of their objects. It has the first
                  16 hexadecimal digits of the SHA-256 of their sorted names, joined by commas.
                maxLength: 64
                type: string
              nodeTemplate:
                description: NodeTemplate has labels and taints of the nodes that
                  Requirements do not contain.
                properties:
                  devices:
                    description: |-
                      Devices is the list `devices` of an offerings file, as JSON, compressed with gzip. It is not set if the devices are unknown.
                      A summary has the largest list of its offerings.
                    format: byte
                    type: string
                  labels:
                    additionalProperties:
                      type: string
                    description: Labels are labels that each new node has.
                    type: object
                  taints:
                    description: Taints are the taints of each new node.
                    items:
                      description: |-
                        The node this Taint is attached to has the "effect" on
                        any pod that does not tolerate the Taint.
                      properties:
                        effect:
                          description: |-
                            Required. The effect of the taint on pods
                            that do not tolerate the taint.
                            Valid effects are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Required. The taint key to be applied to a
                            node.
                          type: string
                        timeAdded:
                          description: TimeAdded represents the time at which the
                            taint was added.
                          format: date-time
                          type: string
                        value:
                          description: The taint value corresponding to the taint
                            key.
                          type: string
                      required:
                      - effect
                      - key
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              optionalLabels:
                description: OptionalLabels are labels that a node may lack. Their
                  Requirements apply to the nodes that have them.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              position:
                description: |-
                  Position says which launches have lowered AvailableCount: the launches of all UpcomingNodes up to this position. It advances with each launch
                  of the offering in this cluster, and not with every message. Without it, a count is taken to include a launch after five seconds.
                properties:
                  sequence:
                    description: Sequence is the number of the message.
                    format: int64
                    minimum: 0
                    type: integer
                  session:
                    description: Session identifies the process that numbers the messages.
                      Positions of different sessions cannot be compared.
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - sequence
                - session
                type: object
              requirements:
                description: Requirements that the nodes' labels will meet.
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
                additionalProperties:
                  anyOf:
                  - type: integer
                  - type: string
                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  x-kubernetes-int-or-string: true
                description: Resources are the allocatable resources of one node,
                  including those that DaemonSets will use.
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
              stock:
                description: 'Stock says what AvailableCount means. Default: Exact.'
                enum:
                - Exact
                - Rounded
                - Unknown
                type: string
              summarizes:
                description: |-
                  Summarizes is set if the object is a summary of so many offerings of a large catalogue. It then has the most of each resource, the lowest
                  cost, and the taints that all have. So a pod that does not fit the summary fits none of them, but one that fits it may fit none either.
                format: int32
                minimum: 0
                type: integer
              supportsAtomicProvisioning:
                description: SupportsAtomicProvisioning is true if several nodes can
                  be provisioned all together or not at all.
                type: boolean
            required:
            - availability
            - availableCount
            - resources
            type: object
          status:
            description: AvailableCapacityStatus has the age of the estimate.
            properties:
              observedTime:
                description: ObservedTime is when the autoscaler last confirmed the
                  estimate.
                format: date-time
                type: string
              terminating:
                description: Terminating is how many machines of this cluster were
                  on their way back to the stock at ObservedTime, in all offerings.
                format: int32
                minimum: 0
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
