---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-autoscaler
rules:
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - list
- apiGroups:
  - karpenter.azure.com
  - karpenter.k8s.aws
  - karpenter.k8s.gcp
  - karpenter.kwok.sh
  resources:
  - aksnodeclasses
  - ec2nodeclasses
  - gcenodeclasses
  - kwoknodeclasses
  verbs:
  - list
  - watch
- apiGroups:
  - karpenter.sh
  resources:
  - nodeclaims
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
