# The autoscaler renews the Lease drover-nodepools. See also manager/fallback.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-autoscaler-fallback
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create] # RBAC cannot restrict a creation to a name
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [drover-nodepools]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-autoscaler-fallback
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-autoscaler-fallback
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
