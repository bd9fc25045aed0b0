# The autoscaler's init container waits for a StatefulSet, its pod and its volume claim. The Job that moves the state annotates the claim.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-autoscaler-start
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [apps]
  resources: [statefulsets]
  resourceNames: [drover-autoscaler]
  verbs: [get]
- apiGroups: [""]
  resources: [pods]
  resourceNames: [drover-autoscaler-0]
  verbs: [get]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  resourceNames: [state-drover-autoscaler-0]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-autoscaler-start
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-autoscaler-start
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
