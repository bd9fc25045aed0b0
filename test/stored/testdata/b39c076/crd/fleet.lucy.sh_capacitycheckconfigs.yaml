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
    - jsonPath: .spec.onStale
      name: On Stale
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
          CapacityCheckConfig is what an AdmissionCheck of Kueue refers to in its parameters. It is cluster-scoped, as that
          reference has no namespace.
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
                description: |-
                  BackoffBase and BackoffMax bound the pause before a workload that gave its quota back is queued again; it doubles with
                  every retry, and up to a fifth is added at random.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              backoffMax:
                default: 30m
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              checkPeriod:
                default: 40s
                description: CheckPeriod is how often a waiting workload is looked
                  at when nothing else changes.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              minAvailability:
                default: Medium
                description: MinAvailability is the least confidence on which a workload
                  is admitted.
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
                description: Mode is Hint or Provision.
                enum:
                - Hint
                - Provision
                type: string
              onStale:
                default: FailClosed
                description: |-
                  OnStale is FailClosed or FailOpen. FailClosed is the default: an autoscaler that cannot be heard cannot be asked for
                  nodes either, and a workload that was admitted in vain holds its quota against those that could run.
                enum:
                - FailClosed
                - FailOpen
                type: string
              promiseTimeout:
                default: 15m
                description: PromiseTimeout is how long capacity stays set aside for
                  an admitted workload whose nodes never show.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              staleAfter:
                default: 3m
                description: StaleAfter is the age at which a hint is not believed
                  any more. Hints are confirmed every half minute.
                type: string
                x-kubernetes-validations:
                - message: must be at least 1s
                  rule: duration(self) >= duration('1s')
              timeout:
                default: 10m
                description: |-
                  Timeout is how long a workload may hold quota while it waits. After it the workload gives its quota back and is queued
                  again after a back-off. 0s gives it back at once.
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
