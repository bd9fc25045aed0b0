# Controllers send updates that change nothing, and protection.yaml must not refuse those. If a user's own program sends one, it may have set
# karpenter.sh/do-not-disrupt. This policy answers with a warning, and refuses no request.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-node-protection-warning
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchExpressions:
      - {key: fleet.lucy.sh/provisioned, operator: Exists}
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [UPDATE]
  matchConditions:
  - name: is-a-user
    expression: >-
      !request.userInfo.?groups.orValue([]).exists(g, g in ['system:nodes', 'system:serviceaccounts:kube-system', 'system:serviceaccounts:fleet-system'])
  - name: is-not-refused
    expression: "!(request.options.?fieldManager.orValue('') in ['kubectl-annotate', 'kubectl-patch'])"
  - name: is-not-protected
    expression: >-
      'fleet.lucy.sh/taken-over' in object.metadata.?annotations.orValue({}) &&
      object.metadata.annotations[?'cluster-autoscaler.kubernetes.io/scale-down-disabled'].orValue('') != 'true'
  validations:
  - expression: >-
      object.metadata.?annotations != oldObject.metadata.?annotations || object.metadata.?labels != oldObject.metadata.?labels ||
      object.metadata.?finalizers != oldObject.metadata.?finalizers || object.spec != oldObject.spec
    message: >-
      nothing has changed. karpenter.sh/do-not-disrupt does not protect this Node, as Drover has taken its NodePool over.
      To protect it, annotate it with cluster-autoscaler.kubernetes.io/scale-down-disabled=true
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-node-protection-warning
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-node-protection-warning
  validationActions: [Warn]
