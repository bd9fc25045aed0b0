---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-scheduler
rules:
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - fleet.lucy.sh
  resources:
  - capacityrequests
  verbs:
  - create
  - get
  - list
  - update
  - watch
- apiGroups:
  - scheduling.k8s.io
  - scheduling.x-k8s.io
  resources:
  - podgroups
  verbs:
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-scheduler
  namespace: fleet-system
rules:
- apiGroups:
  - fleet.lucy.sh
  resources:
  - availablecapacities
  - upcomingnodes
  verbs:
  - list
  - watch
