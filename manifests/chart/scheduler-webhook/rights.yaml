# Lets the scheduler register its webhook, and mark the leader's pod for the Service. Do not install these roles without policy.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-scheduler-webhook
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [drover-scheduler]
  verbs: [get, patch] # without create, so that it cannot bring the webhook back during an uninstall
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-scheduler-webhook
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-scheduler-webhook
subjects:
- kind: ServiceAccount
  name: drover-scheduler
  namespace: fleet-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-scheduler-webhook
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-scheduler-webhook
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-scheduler-webhook
subjects:
- kind: ServiceAccount
  name: drover-scheduler
  namespace: fleet-system
