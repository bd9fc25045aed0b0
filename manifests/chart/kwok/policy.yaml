# The role of the provider kwok allows it to create, patch and delete all Nodes. This policy restricts it to simulated ones, which it tells by
# their provider ID, and lets a patch only add the taint drover.sh/simulated.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-autoscaler-simulated-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [CREATE, UPDATE, DELETE]
  matchConditions:
  - name: is-the-autoscaler
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-autoscaler'
  variables:
  - name: node
    expression: "request.operation == 'CREATE' ? object : oldObject"
  - name: providerID
    expression: variables.node.spec.?providerID.orValue('')
  validations:
  - expression: >-
      variables.providerID.startsWith('kwok://') && variables.providerID.substring(7).endsWith('/' + variables.node.metadata.name)
    message: the provider kwok may create, change and delete only its simulated nodes
    reason: Forbidden
  - expression: >-
      request.operation != 'UPDATE' ||
      object.spec.?taints.orValue([]).filter(t, t.key != 'drover.sh/simulated' || t in oldObject.spec.?taints.orValue([])) ==
      oldObject.spec.?taints.orValue([]) &&
      [[object, oldObject], [oldObject, object]].all(pair,
      pair[0].spec.all(f, f == 'taints' || f in pair[1].spec && pair[0].spec[f] == pair[1].spec[f]) &&
      pair[0].metadata.all(f, f == 'managedFields' || f in pair[1].metadata && pair[0].metadata[f] == pair[1].metadata[f]))
    message: the provider kwok may only add the taint drover.sh/simulated to a node
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-autoscaler-simulated-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-autoscaler-simulated-nodes
  validationActions: [Deny]
