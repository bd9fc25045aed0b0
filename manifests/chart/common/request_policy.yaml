# CapacityRequests compete with those of other namespaces. This policy restricts requests that Drover has not written itself:
# - A priority above 0 requires the verb "prioritize" on capacityrequests, which no role of Drover has. The autoscaler serves higher
#   priorities first.
# - Requests without a pod may have anti-affinity only by node: one of them would exclude all pods of its set from a larger domain.
#   The same holds for avoids. They have no joins, with which they could pass for pods that others have affinity to.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-bought-requests
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [fleet.lucy.sh]
      apiVersions: ["*"]
      resources: [capacityrequests]
      operations: [CREATE, UPDATE]
  variables:
  - name: own
    expression: >-
      request.userInfo.username in
      ['system:serviceaccount:fleet-system:drover-manager', 'system:serviceaccount:fleet-system:drover-scheduler']
  - name: priority
    expression: object.spec.?priority.orValue(0)
  validations:
  - expression: >-
      variables.own || variables.priority <= 0 ||
      request.operation == 'UPDATE' && variables.priority <= oldObject.spec.?priority.orValue(0) ||
      authorizer.group('fleet.lucy.sh').resource('capacityrequests').namespace(request.namespace).check('prioritize').allowed()
    messageExpression: >-
      "spec.priority " + string(variables.priority) + ": above 0 requires the verb prioritize on capacityrequests"
    message: spec.priority above 0 requires the verb prioritize on capacityrequests
    reason: Forbidden
  - expression: >-
      variables.own || object.spec.?antiAffinity.orValue([]).all(a, a.topologyKey == 'kubernetes.io/hostname') ||
      request.operation == 'UPDATE' && object.spec.?antiAffinity == oldObject.spec.?antiAffinity
    message: "spec.antiAffinity[].topologyKey: must be kubernetes.io/hostname in a request without a pod"
    reason: Forbidden
  - expression: >-
      variables.own || object.spec.?avoids.orValue([]).all(a, a.topologyKey == 'kubernetes.io/hostname') ||
      request.operation == 'UPDATE' && object.spec.?avoids == oldObject.spec.?avoids
    message: "spec.avoids[].topologyKey: must be kubernetes.io/hostname in a request without a pod"
    reason: Forbidden
  - expression: >-
      variables.own || object.spec.?joins.orValue([]).size() == 0 ||
      request.operation == 'UPDATE' && object.spec.?joins == oldObject.spec.?joins
    message: "spec.joins: must be empty in a request without a pod"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-bought-requests
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-bought-requests
  validationActions: [Deny]
