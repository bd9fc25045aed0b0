# What docs/sharded-controller.md asks for: the kinds that KubeRay's three controllers reconcile and own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-kuberay
  labels: {loadbalance.k8s.io/aggregate-to-coordinator: "true"}
rules:
- apiGroups: [ray.io, batch, ""]
  resources: [rayclusters, rayjobs, rayservices, jobs, pods, secrets, services]
  verbs: [get, list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: kuberay-system, name: drover-watchgroup-member}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: drover-watchgroup-member}
subjects:
- {kind: ServiceAccount, namespace: kuberay-system, name: kuberay-operator}
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {namespace: kuberay-system, name: kuberay}
spec:
  resources:
  - {group: ray.io, resource: rayclusters}
  - {group: ray.io, resource: rayjobs}
  - {group: ray.io, resource: rayservices}
  - {group: batch, resource: jobs, optIn: Owned}
  - {resource: pods, optIn: Owned}
  - {resource: secrets, optIn: Owned}
  - {resource: services, optIn: Owned}
  lease: {leaseDuration: 5s, renewDeadline: 3s, retryPeriod: 500ms, requestTimeout: 1500ms}
  newcomerGrace: 1s
