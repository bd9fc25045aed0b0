# The Job in workloads/uninstall.yaml gives the NodePools back with the autoscaler's rights, which policy.yaml restricts.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-give-back
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [""]
  resources: [serviceaccounts]
  resourceNames: [drover-autoscaler]
  verbs: [impersonate]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-give-back
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-give-back
subjects:
- kind: ServiceAccount
  name: drover-uninstall
  namespace: fleet-system
