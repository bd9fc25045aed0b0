# Lets the provider kwok publish the devices of its simulated nodes. The chart installs it only if an offering has devices.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-autoscaler-devices
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [resource.k8s.io]
  resources: [resourceslices]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-autoscaler-devices
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-autoscaler-devices
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
