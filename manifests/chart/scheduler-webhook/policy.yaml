# RBAC cannot restrict the rules of a webhook configuration, so the scheduler could have any request sent to any server, or block it.
# With this policy, only the scheduler's Service gets requests, only for bindings, and for at most a second.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-scheduler-webhook
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [admissionregistration.k8s.io]
      apiVersions: ["*"]
      resources: [validatingwebhookconfigurations]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: is-the-scheduler
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-scheduler'
  variables:
  - name: webhooks
    expression: object.?webhooks.orValue([])
  validations:
  - expression: >-
      variables.webhooks.all(w, has(w.clientConfig.service) &&
      w.clientConfig.service.namespace == 'fleet-system' && w.clientConfig.service.name == 'drover-scheduler')
    message: the webhook has to call the Service fleet-system/drover-scheduler
    reason: Forbidden
  - expression: >-
      variables.webhooks.all(w, w.?rules.orValue([]).all(r, r.apiGroups == [''] && r.resources.all(name, name in ['pods/binding', 'bindings'])))
    message: the webhook may get only bindings
    reason: Forbidden
  - expression: variables.webhooks.all(w, w.failurePolicy == 'Ignore' && w.timeoutSeconds <= 1)
    message: the API server has to go on after 1 s if the webhook does not respond
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-scheduler-webhook
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-scheduler-webhook
  validationActions: [Deny]
---
# The role allows the scheduler to patch all pods of its namespace. This policy restricts it to one label of its own pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-scheduler-leader
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: fleet-system
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [pods]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-scheduler
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-scheduler'
  variables:
  - name: before
    expression: oldObject.metadata.?labels.orValue({})
  - name: after
    expression: object.metadata.?labels.orValue({})
  validations:
  - expression: >-
      oldObject.spec.?serviceAccountName.orValue('') == 'drover-scheduler' && object.spec == oldObject.spec &&
      [variables.before, variables.after].all(labels, labels.all(k, k == 'drover.sh/leader' || variables.before[?k] == variables.after[?k])) &&
      object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the scheduler may change only the label drover.sh/leader of its own pods
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-scheduler-leader
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-scheduler-leader
  validationActions: [Deny]
