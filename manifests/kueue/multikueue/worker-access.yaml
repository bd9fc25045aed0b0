# For each MultiKueue worker: the account with which Kueue on the manager cluster copies workloads to it. These are the rights for batch/v1
# Jobs. Add the second rule for each other kind of job that runs on the workers. Kueue has to watch each kind among the manager's integrations.
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: kueue-system
  name: multikueue
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: multikueue
rules:
- apiGroups: [kueue.x-k8s.io]
  resources: [workloads]
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, watch, create, patch, delete] # patch: for elastic jobs
- apiGroups: [kueue.x-k8s.io]
  resources: [workloads/status]
  verbs: [patch] # to pass on an eviction
- apiGroups: [""]
  resources: [pods]
  verbs: [watch]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: multikueue
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: multikueue}
subjects:
- {kind: ServiceAccount, namespace: kueue-system, name: multikueue}
