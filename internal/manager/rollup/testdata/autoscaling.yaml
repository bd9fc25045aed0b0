# As much of SIG Autoscaling's CRDs as the tests need: names, scopes, and the status subresource.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: capacitybuffers.autoscaling.x-k8s.io
  annotations:
    api-approved.kubernetes.io: "unapproved, for tests"
spec:
  group: autoscaling.x-k8s.io
  names: {kind: CapacityBuffer, listKind: CapacityBufferList, plural: capacitybuffers, singular: capacitybuffer}
  scope: Namespaced
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: capacityquotas.autoscaling.x-k8s.io
  annotations:
    api-approved.kubernetes.io: "unapproved, for tests"
spec:
  group: autoscaling.x-k8s.io
  names: {kind: CapacityQuota, listKind: CapacityQuotaList, plural: capacityquotas, singular: capacityquota}
  scope: Cluster
  versions:
  - name: v1beta1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
