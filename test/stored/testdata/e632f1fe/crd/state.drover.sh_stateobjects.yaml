---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    kubernetes.io/description: Not generated, as the kind has no Go type. See internal/base/blobstore/kubeblob.
  name: stateobjects.state.drover.sh
spec:
  group: state.drover.sh
  names:
    kind: StateObject
    listKind: StateObjectList
    plural: stateobjects
    singular: stateobject
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .metadata.annotations.state\.drover\.sh/key
      name: Key
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: StateObject is an object of the autoscaler's state, or a part of a large one. Only the autoscaler writes it.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          version:
            description: Version of the form in which the object is stored.
            type: integer
          data:
            description: Data is the content or a piece of it, compressed with gzip and encoded in base64.
            type: string
        required:
        - version
        - data
        type: object
    served: true
    storage: true
