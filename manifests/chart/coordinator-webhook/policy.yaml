# RBAC cannot restrict the rules of a webhook configuration, so the coordinator could have any request sent to any server, and change it there.
# With this policy, only the coordinator's Service gets requests, and only for new objects of resources that the coordinator may patch.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-coordinator-webhook
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [admissionregistration.k8s.io]
      apiVersions: ["*"]
      resources: [mutatingwebhookconfigurations]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: is-the-coordinator
    expression: >-
      request.userInfo.username == 'system:serviceaccount:fleet-system:drover-coordinator'
  variables:
  - name: webhooks
    expression: object.?webhooks.orValue([])
  # The match conditions of the webhook for labels, and of the one for the coordinator's probes.
  - name: conditions
    expression: >-
      ['authorizer.serviceAccount("fleet-system", "drover-coordinator").group(request.resource.group)' +
      '.resource(request.resource.resource).check("patch").allowed()',
      'request.dryRun && object.spec.member == "webhook-probe"']
  validations:
  - expression: >-
      variables.webhooks.all(w, has(w.clientConfig.service) &&
      w.clientConfig.service.namespace == 'fleet-system' && w.clientConfig.service.name == 'drover-coordinator')
    message: the webhook has to call the Service fleet-system/drover-coordinator
    reason: Forbidden
  - expression: >-
      variables.webhooks.all(w, w.?matchConditions.orValue([]).exists(c, c.expression in variables.conditions) &&
      w.?rules.orValue([]).all(r, r.operations == ['CREATE'] && r.resources.all(name, !name.contains('/'))))
    message: the webhook may get only new objects of resources that the coordinator may patch
    reason: Forbidden
  - expression: variables.webhooks.all(w, w.failurePolicy == 'Ignore' && w.timeoutSeconds <= 2)
    message: the API server has to go on after 2 s if the webhook does not respond
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-coordinator-webhook
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-coordinator-webhook
  validationActions: [Deny]
