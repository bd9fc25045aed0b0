# Adds read access to Drover's objects to the ClusterRoles view, edit and admin.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-view
  labels:
    app.kubernetes.io/part-of: drover
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [fleet.lucy.sh]
  resources: [availablecapacities, capacitycheckconfigs, capacityrequests, upcomingnodes]
  verbs: [get, list, watch]
- apiGroups: [loadbalance.k8s.io]
  resources: [virtualnodeslices, watchgroups]
  verbs: [get, list, watch]
---
# For users who may create CapacityRequests without pods, which launch nodes and are not limited by quotas of pods. Bind it in a namespace with
# a ResourceQuota on count/capacityrequests.fleet.lucy.sh: see docs/security.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-capacity-buyer
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [fleet.lucy.sh]
  resources: [capacityrequests]
  verbs: [create, delete, deletecollection, patch, update]
---
# For scrapers of the manager, the scheduler and the coordinator, whose metrics require authorization by the API server.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-metrics-reader
  labels:
    app.kubernetes.io/part-of: drover
rules:
- nonResourceURLs: [/metrics]
  verbs: [get]
---
# For users who profile a program that has enableProfiling. A rule for a path applies to each server that asks the API server, so the role
# also reads the profiles of the API server and the schedulers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-profile-reader
  labels:
    app.kubernetes.io/part-of: drover
rules:
- nonResourceURLs: [/debug/pprof/*]
  verbs: [get]
