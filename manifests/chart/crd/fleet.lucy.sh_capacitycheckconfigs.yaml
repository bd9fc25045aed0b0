---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  name: capacitycheckconfigs.fleet.lucy.sh
spec:
  group: fleet.lucy.sh
  names:
    categories:
    - fleet
    kind: CapacityCheckConfig
    listKind: CapacityCheckConfigList
    plural: capacitycheckconfigs
    shortNames:
    - ccc
    singular: capacitycheckconfig
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.mode
      name: Mode
      type: string
    - jsonPath: .spec.minAvailability
      name: Min Availability
      type: string
    - jsonPath: .spec.timeout
      name: Timeout
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          CapacityCheckConfig has the parameters of an AdmissionCheck of Kueue. It is cluster-scoped because the AdmissionCheck's reference to it has no
          namespace.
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
            default: {}
            description: CapacityCheckConfigSpec holds the parameters of an AdmissionCheck
              of the controller fleet.lucy.sh/available-capacity.
            properties:
              atomicProvisioning:
                default: Wait
                description: AtomicProvisioning is the policy for gangs on offerings
                  without supportsAtomicProvisioning.
                enum:
                - Wait
                - Reject
                - Waive
                type: string
              backoffBase:
                default: 1m
                description: BackoffBase is the first back-off of a workload that
                  has released its quota. It doubles with every retry, and has a jitter
                  of up to 20%.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              backoffMax:
                default: 30m
                description: BackoffMax is the longest back-off.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              checkPeriod:
                default: 40s
                description: CheckPeriod is how often a waiting workload is checked
                  without a change.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              collectAfter:
                default: 5m
                description: CollectAfter is how long a gang waits before it keeps
                  the machines that become free from later workloads.
                type: string
                x-kubernetes-validations:
                - message: must not be negative
                  rule: duration(self) >= duration('0s')
              launchTimeout:
                default: 10m
                description: |-
                  LaunchTimeout is how long a workload waits for nodes that are launched for it. After it the nodes are returned, and the workload releases
                  its quota.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              minAvailability:
                default: Medium
                description: MinAvailability is the lowest spec.availability with
                  which an AvailableCapacity is used. It cannot be None.
                enum:
                - High
                - Medium
                - Low
                - None
                type: string
                x-kubernetes-validations:
                - message: must be High, Medium or Low
                  rule: self != 'None'
              mode:
                default: Hint
                description: Mode is Hint, which admits a workload when free capacity
                  or stock for it is certain, or Provision, which launches its nodes
                  first.
                enum:
                - Hint
                - Provision
                type: string
              promiseTimeout:
                default: 15m
                description: PromiseTimeout is how long capacity is reserved for an
                  admitted workload whose nodes do not register.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              staleAfter:
                default: 3m
                description: StaleAfter is the age at which an AvailableCapacity is
                  stale, and its stock does not count. The manager updates its observedTime
                  every 30 seconds.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              timeout:
                default: 10m
                description: |-
                  Timeout is how long a waiting workload may hold quota. After it the quota is released, and the workload is requeued after a back-off.
                  0s releases the quota at once.
                type: string
                x-kubernetes-validations:
                - message: must not be negative
                  rule: duration(self) >= duration('0s')
            type: object
            x-kubernetes-validations:
            - message: backoffMax must not be below backoffBase
              rule: '!has(self.backoffBase) || !has(self.backoffMax) || duration(self.backoffMax)
                >= duration(self.backoffBase)'
        type: object
    served: true
    storage: true
    subresources: {}
