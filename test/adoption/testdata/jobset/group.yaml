# What docs/sharded-controller.md asks for. Pods are in the group because JobSet has a controller of them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-jobset
  labels: {loadbalance.k8s.io/aggregate-to-coordinator: "true"}
rules:
- apiGroups: [jobset.x-k8s.io, batch, ""]
  resources: [jobsets, jobs, services, pods]
  verbs: [get, list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: jobset-system, name: drover-watchgroup-member}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: drover-watchgroup-member}
subjects:
- {kind: ServiceAccount, namespace: jobset-system, name: jobset-controller-manager}
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {namespace: jobset-system, name: jobset}
spec:
  resources:
  - {group: jobset.x-k8s.io, resource: jobsets}
  - {group: batch, resource: jobs, optIn: Owned}
  - {resource: services, optIn: Owned}
  - {resource: pods, optIn: Owned}
  lease: {leaseDuration: 5s, renewDeadline: 3s, retryPeriod: 500ms, requestTimeout: 1500ms}
  newcomerGrace: 1s
