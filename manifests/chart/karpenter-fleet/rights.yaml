# For a cluster whose autoscaler is elsewhere. No API has this resource: the autoscaler asks for the right, and so notices a kubeconfig that
# is for another cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-autoscaler-fleet
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [fleet.lucy.sh]
  resources: [clusters]
  resourceNames: ["cluster-1"]
  verbs: [serve]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-autoscaler-fleet
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-autoscaler-fleet
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: fleet-system
