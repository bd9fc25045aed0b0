# What docs/sharded-controller.md asks for: all that LeaderWorkerSet writes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-lws
  labels: {loadbalance.k8s.io/aggregate-to-coordinator: "true"}
rules:
- apiGroups: [leaderworkerset.x-k8s.io, apps, ""]
  resources: [leaderworkersets, statefulsets, controllerrevisions, services, pods]
  verbs: [get, list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: lws-system, name: drover-watchgroup-member}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: drover-watchgroup-member}
subjects:
- {kind: ServiceAccount, namespace: lws-system, name: lws-controller-manager}
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {namespace: lws-system, name: lws}
spec:
  resources:
  - {group: leaderworkerset.x-k8s.io, resource: leaderworkersets}
  - {group: apps, resource: statefulsets, optIn: Owned}
  - {group: apps, resource: controllerrevisions, optIn: Owned}
  - {resource: services, optIn: Owned}
  - {resource: pods, optIn: Owned}
  lease: {leaseDuration: 5s, renewDeadline: 3s, retryPeriod: 500ms, requestTimeout: 1500ms}
  newcomerGrace: 1s
