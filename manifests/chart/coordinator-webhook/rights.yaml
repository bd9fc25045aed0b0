# Lets the coordinator register its webhook. Do not install this role without policy.yaml.
#
# The configuration itself is no part of the release: the coordinator creates it, or takes over one that an administrator has applied.
# The Job of an uninstall deletes it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-coordinator-webhook
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  resourceNames: [drover-watchgroup]
  verbs: [create, patch] # with a name, create allows only a server-side apply
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-coordinator-webhook
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-coordinator-webhook
subjects:
- kind: ServiceAccount
  name: drover-coordinator
  namespace: fleet-system
