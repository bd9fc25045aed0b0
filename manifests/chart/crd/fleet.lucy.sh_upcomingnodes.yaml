---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: upcomingnodes.fleet.lucy.sh
spec:
  group: fleet.lucy.sh
  names:
    categories:
    - fleet
    kind: UpcomingNode
    listKind: UpcomingNodeList
    plural: upcomingnodes
    shortNames:
    - un
    singular: upcomingnode
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.nodeRef.name
      name: Node
      type: string
    - jsonPath: .spec.labels.node\.kubernetes\.io/instance-type
      name: Instance Type
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.labels.topology\.kubernetes\.io/zone
      name: Zone
      priority: 1
      type: string
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: UpcomingNode is a node that is being provisioned. The manager
          creates it, and deletes it when the Node is Ready.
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
            description: UpcomingNodeSpec describes the node that is being provisioned.
            properties:
              labels:
                additionalProperties:
                  type: string
                description: Labels of the node.
                type: object
              plan:
                additionalProperties:
                  format: int32
                  type: integer
                description: |-
                  Plan has the number of pods for which the node is provisioned, by pod shape. The key is the id of the shape: a row of the demand report, with equal
                  pods. The scheduler plugin PlannedNodes reserves the node's capacity for them.
                maxProperties: 1024
                type: object
              position:
                description: Position identifies the first message with the launch.
                  An AvailableCapacity with an earlier position still counts the machine
                  as available.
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
              resources:
                additionalProperties:
                  anyOf:
                  - type: integer
                  - type: string
                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  x-kubernetes-int-or-string: true
                description: Resources are the node's allocatable resources.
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
              taints:
                description: Taints of the node.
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
                      description: Required. The taint key to be applied to a node.
                      type: string
                    timeAdded:
                      description: TimeAdded represents the time at which the taint
                        was added.
                      format: date-time
                      type: string
                    value:
                      description: The taint value corresponding to the taint key.
                      type: string
                  required:
                  - effect
                  - key
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
            type: object
          status:
            description: UpcomingNodeStatus is the progress of the node.
            properties:
              estimatedReadyTime:
                description: EstimatedReadyTime is when the autoscaler expects the
                  node to be Ready.
                format: date-time
                type: string
              message:
                description: Message explains a failure or a delay.
                maxLength: 1024
                type: string
              nodeRef:
                description: NodeRef names the Node, once it exists.
                properties:
                  name:
                    default: ""
                    description: |-
                      Name of the referent.
                      This field is effectively required, but due to backwards compatibility is
                      allowed to be empty. Instances of this type with an empty value here are
                      almost certainly wrong.
                      More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                    type: string
                type: object
                x-kubernetes-map-type: atomic
              phase:
                description: UpcomingNodePhase is Provisioning, Launched, Registered,
                  then Ready or Failed.
                enum:
                - Provisioning
                - Launched
                - Registered
                - Ready
                - Failed
                type: string
                x-kubernetes-validations:
                - message: 'phase only moves forward: Ready and Failed are final'
                  rule: self == oldSelf || !(oldSelf in ['Ready','Failed'])
                - message: 'phase only moves forward: Launched cannot become Provisioning'
                  rule: '!(oldSelf == ''Launched'' && self == ''Provisioning'')'
                - message: 'phase only moves forward: Registered can become Ready
                    or Failed only'
                  rule: '!(oldSelf == ''Registered'' && self in [''Provisioning'',''Launched''])'
              providerID:
                description: ProviderID is the Node's spec.providerID.
                type: string
              provisioningStartTime:
                description: ProvisioningStartTime is when the autoscaler decided
                  to launch.
                format: date-time
                type: string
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
