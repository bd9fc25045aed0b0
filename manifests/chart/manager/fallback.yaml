# When the Lease drover-nodepools expires, the manager removes Drover's limit from Karpenter's NodePools. It has these rights with any values:
# a rollback or a revert in Git can turn the take-over off while NodePools still have the limit.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-manager-fallback
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [drover-nodepools]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-manager-fallback
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-manager-fallback
subjects:
- kind: ServiceAccount
  name: drover-manager
  namespace: fleet-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-manager-nodepools
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [karpenter.sh]
  resources: [nodepools]
  verbs: [list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-manager-nodepools
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-manager-nodepools
subjects:
- kind: ServiceAccount
  name: drover-uninstall
  namespace: fleet-system
- kind: ServiceAccount
  name: drover-manager
  namespace: fleet-system
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-nodepools
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [karpenter.sh]
      apiVersions: ["*"]
      resources: [nodepools]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-manager
    expression: >-
      request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager' ||
      request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  variables:
  - name: parts
    expression: >-
      [{'before': dyn(oldObject.spec), 'after': dyn(object.spec), 'free': dyn('limits')},
      {'before': dyn(oldObject.spec.?limits.orValue({})), 'after': dyn(object.spec.?limits.orValue({})), 'free': dyn('fleet.lucy.sh/taken-over')}]
  validations:
  - expression: >-
      !('fleet.lucy.sh/taken-over' in variables.parts[1].after) &&
      variables.parts.all(p, p.before.all(k, k == p.free || k in p.after) && p.after.all(k, k == p.free || k in p.before && p.before[k] == p.after[k])) &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the manager may only remove the limit fleet.lucy.sh/taken-over from a NodePool
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-nodepools
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-nodepools
  validationActions: [Deny]
