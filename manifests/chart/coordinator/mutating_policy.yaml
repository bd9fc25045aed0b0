# Only the coordinator may set the labels of a Virtual Node. If another user's update omits them, this policy keeps them. If another user adds them,
# it removes them. The webhook runs later, so its labels stay. The policy also works without a running coordinator.
#
# It applies to resources that the coordinator may patch, which are those of the WatchGroups: see object_role.yaml.
#
# The chart omits it before Kubernetes 1.36, which introduces this kind: see docs/sharding-reference.md.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-watchgroup-label
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never # it would remove the webhook's labels
  matchConstraints:
    objectSelector: # the old object or the new one
      matchExpressions:
      - {key: loadbalance.k8s.io/vn, operator: Exists}
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      resources: ["*/*"] # an update of the status can change labels, too
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: adds-or-removes-labels
    expression: >-
      request.userInfo.username != 'system:serviceaccount:fleet-system:drover-coordinator' &&
      ['loadbalance.k8s.io/vn', 'loadbalance.k8s.io/vn-bucket'].exists(l,
      (request.operation == 'UPDATE' && has(oldObject.metadata.labels) && l in oldObject.metadata.labels) !=
      (has(object.metadata.labels) && l in object.metadata.labels)) &&
      authorizer.serviceAccount('fleet-system', 'drover-coordinator').group(request.resource.group)
      .resource(request.resource.resource).check('patch').allowed()
  variables:
  - name: before
    expression: "request.operation == 'UPDATE' && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: labels
    expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: ours
    expression: "['loadbalance.k8s.io/vn', 'loadbalance.k8s.io/vn-bucket']"
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        (has(object.metadata.labels) ? [] : [JSONPatch{op: "add", path: "/metadata/labels", value: {}}]) +
        variables.ours.filter(l, l in variables.before && !(l in variables.labels)).map(l,
        JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey(l), value: variables.before[l]}) +
        variables.ours.filter(l, l in variables.labels && !(l in variables.before)).map(l,
        JSONPatch{op: "remove", path: "/metadata/labels/" + jsonpatch.escapeKey(l)})
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-watchgroup-label
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-watchgroup-label
