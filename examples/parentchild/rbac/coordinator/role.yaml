# What the coordinator of WatchGroups may do with the sample's objects: step 3 of "Install" in docs/sharded-controller.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-parentchild
  labels:
    loadbalance.k8s.io/aggregate-to-coordinator: "true"
rules:
- apiGroups: [parentchild.drover.sh]
  resources: [parents, children]
  verbs: [list, watch, patch]
- apiGroups: [parentchild.drover.sh]
  resources: [parents] # own Children, which have their Virtual Node
  verbs: [get]
