# For one WatchGroup, the API server refuses writes of a member to objects that it does not own. Copy this, and set the name and namespace of your
# group, its resources and its members' ServiceAccount.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-watchgroup-fence
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: loadbalance.k8s.io/v1alpha1
    kind: VirtualNodeSlice
  matchConstraints:
    resourceRules:
    # Your group's resources, and their status.
    - apiGroups: [example.com]
      apiVersions: ["*"]
      resources: [parents, parents/status, children]
      operations: [CREATE, UPDATE, DELETE]
  matchConditions:
  # Your members' ServiceAccount. The policy does not apply to other users.
  - name: is-a-member
    expression: >-
      request.userInfo.username == 'system:serviceaccount:example:controller' &&
      'authentication.kubernetes.io/pod-name' in request.userInfo.extra
  - name: is-labelled
    expression: >-
      request.operation == 'CREATE' ?
      has(object.metadata.labels) && 'loadbalance.k8s.io/vn' in object.metadata.labels :
      has(oldObject.metadata.labels) && 'loadbalance.k8s.io/vn' in oldObject.metadata.labels
  # A member that adopts a child of another member requests its transfer. That write adds one annotation, and changes nothing else.
  - name: is-no-request-for-a-transfer
    expression: >-
      !(request.operation == 'UPDATE' &&
      !oldObject.metadata.?annotations[?'loadbalance.k8s.io/transfer-to'].hasValue() &&
      object.metadata.?annotations[?'loadbalance.k8s.io/transfer-to'].hasValue() &&
      size(object.metadata.annotations) == size(oldObject.metadata.?annotations.orValue({})) + 1 &&
      oldObject.metadata.?annotations.orValue({}).all(a, object.metadata.annotations[?a] == oldObject.metadata.annotations[?a]) &&
      [[object, oldObject], [oldObject, object]].all(pair,
      pair[0].all(f, f == 'metadata' || f in pair[1] && pair[0][f] == pair[1][f]) &&
      pair[0].metadata.all(f, f in ['annotations', 'managedFields', 'generation'] ||
      f in pair[1].metadata && pair[0].metadata[f] == pair[1].metadata[f])))
  variables:
  - name: pod
    expression: "request.userInfo.extra['authentication.kubernetes.io/pod-name'][0]"
  # For a new object, the label is set by the webhook.
  - name: vn
    expression: >-
      int((request.operation == 'CREATE' ? object : oldObject).metadata.labels['loadbalance.k8s.io/vn'])
  # The shards that the member owns, and those that it is draining.
  - name: held
    expression: >-
      [params.spec.?owned.orValue('')] + params.spec.?draining.orValue([]).map(d, d.virtualNodes)
  validations:
  # This is evaluated for each slice of the group. Only the slice of the writer matters.
  - expression: >-
      params.spec.member != variables.pod ||
      variables.held.exists(set, set != '' && set.split(',').exists(r,
      variables.vn >= int(r.split('-')[0]) && variables.vn <= int(r.split('-')[size(r.split('-')) - 1])))
    messageExpression: >-
      "shard " + string(variables.vn) + " is not owned by " + variables.pod
    message: "the object's shard is not owned by the writer"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-watchgroup-fence
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-watchgroup-fence
  validationActions: [Deny]
  paramRef:
    # Your group's namespace and name.
    namespace: example
    selector:
      matchLabels:
        loadbalance.k8s.io/watch-group: parents
    parameterNotFoundAction: Allow
