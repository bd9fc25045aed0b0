---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-certificates
  namespace: fleet-system
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - ""
  resourceNames:
  - drover-autoscaler-tls
  - drover-ca
  - drover-coordinator-tls
  - drover-dispatcher-tls
  - drover-manager-tls
  - drover-scheduler-tls
  resources:
  - secrets
  verbs:
  - get
  - update
