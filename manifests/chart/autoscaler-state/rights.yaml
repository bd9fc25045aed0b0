# The state has a kind of its own, so the autoscaler needs no right for Secrets or ConfigMaps.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-autoscaler-state
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [state.drover.sh]
  resources: [stateobjects]
  verbs: [create, delete, get, list, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-autoscaler-state
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-autoscaler-state
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
