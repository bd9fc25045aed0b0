# For the Job in workloads/uninstall.yaml. policy.yaml restricts these rights.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: drover-uninstall
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-uninstall
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [""]
  resources: [nodes, pods]
  verbs: [list, patch]
- apiGroups: [""]
  resources: [pods/status]
  verbs: [patch]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
- apiGroups: [""]
  resources: [nodes]
  verbs: [delete]
- apiGroups: [fleet.lucy.sh]
  resources: [capacityrequests]
  verbs: [list, delete]
- apiGroups: [""]
  resources: [events]
  verbs: [list, delete]
- apiGroups: [loadbalance.k8s.io]
  resources: [watchgroups, virtualnodeslices]
  verbs: [list, patch]
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  resourceNames: [drover-watchgroup]
  verbs: [get, delete]
# manager/fallback.yaml has the right to patch them.
- apiGroups: [karpenter.sh]
  resources: [nodepools]
  verbs: [list]
# Also without kueue.enabled, which may have been true before.
- apiGroups: [kueue.x-k8s.io]
  resources: [clusterqueues, cohorts, workloads]
  verbs: [list, patch]
- apiGroups: [kueue.x-k8s.io]
  resources: [admissionchecks, provisioningrequestconfigs]
  verbs: [list]
- apiGroups: [kueue.x-k8s.io]
  resources: [admissionchecks/status, workloads/status]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-uninstall
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-uninstall
subjects:
- kind: ServiceAccount
  name: drover-uninstall
  namespace: fleet-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-uninstall
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [apps]
  resources: [deployments/scale, statefulsets/scale]
  resourceNames: [drover-manager, drover-autoscaler, drover-coordinator, drover-scheduler]
  verbs: [patch]
- apiGroups: [fleet.lucy.sh]
  resources: [availablecapacities, upcomingnodes]
  verbs: [list, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get]
- apiGroups: [""]
  resources: [serviceaccounts]
  resourceNames: [drover-uninstall]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [drover-manager-config, drover-autoscaler-config, drover-coordinator-config]
  verbs: [get]
- apiGroups: [state.drover.sh]
  resources: [stateobjects]
  verbs: [get, list]
- apiGroups: [""]
  resources: [events]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-uninstall
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-uninstall
subjects:
- kind: ServiceAccount
  name: drover-uninstall
  namespace: fleet-system
