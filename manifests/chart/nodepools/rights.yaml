# What the autoscaler needs for NodePools, besides karpenter/role.yaml. policy.yaml restricts the patches.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-autoscaler-nodepools
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [karpenter.sh]
  resources: [nodepools]
  verbs: [get, list, patch, watch]
- apiGroups: [karpenter.sh]
  resources: [nodeoverlays]
  verbs: [list, watch]
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, patch, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-autoscaler-nodepools
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-autoscaler-nodepools
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
---
# NodePools have no namespace, so their events are in the namespace default.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-autoscaler-events
  namespace: default
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-autoscaler-events
  namespace: default
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-autoscaler-events
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
