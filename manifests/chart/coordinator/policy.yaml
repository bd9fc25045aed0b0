# Refuses changes of an object's labels, which determine the member that owns it. It applies to resources that the coordinator may patch, which are
# those of the WatchGroups: see object_role.yaml. The exception is a transfer: the old object has a request in the annotation
# loadbalance.k8s.io/transfer-to, "namespace/group/number", and the writer has the rights of a member in that namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-watchgroup-label
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: # the old object or the new one
      matchExpressions:
      - {key: loadbalance.k8s.io/vn, operator: Exists}
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      resources: ["*/*"] # an update of the status can change labels, too
      operations: [UPDATE]
  matchConditions:
  - name: is-not-the-coordinator
    expression: >-
      request.userInfo.username != 'system:serviceaccount:fleet-system:drover-coordinator'
  variables:
  - name: before
    expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: labels
    expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: changed
    expression: >-
      ['loadbalance.k8s.io/vn', 'loadbalance.k8s.io/vn-bucket'].filter(l,
      (l in variables.before) != (l in variables.labels) ||
      l in variables.before && variables.before[l] != variables.labels[l])
  - name: request
    expression: "oldObject.metadata.?annotations[?'loadbalance.k8s.io/transfer-to'].orValue('').split('/')"
  - name: isTransfer
    expression: >-
      size(variables.request) == 3 && 'loadbalance.k8s.io/vn-bucket' in variables.labels &&
      variables.labels[?'loadbalance.k8s.io/vn'].orValue('') == variables.request[2] &&
      authorizer.group('loadbalance.k8s.io').resource('virtualnodeslices').subresource('status')
      .namespace(variables.request[0]).check('update').allowed()
  validations:
  - expression: >-
      size(variables.changed) == 0 || variables.isTransfer ||
      !authorizer.serviceAccount('fleet-system', 'drover-coordinator').group(request.resource.group)
      .resource(request.resource.resource).check('patch').allowed()
    messageExpression: >-
      "label " + variables.changed[0] + ": " + (variables.changed[0] in variables.before
      ? "must stay '" + variables.before[variables.changed[0]] + "'" : "must not be set") +
      ": it determines which member of the WatchGroup owns the object, and only the coordinator sets it"
    message: "the labels loadbalance.k8s.io/vn and loadbalance.k8s.io/vn-bucket must not be changed"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-watchgroup-label
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-watchgroup-label
  validationActions: [Deny]
---
# RBAC cannot restrict a patch to labels, and a patch of a Deployment could run any program with any ServiceAccount of the namespace. This policy
# restricts the coordinator to the two labels, and to the finalizers of WatchGroups.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-coordinator
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      resources: ["*"]
      operations: [UPDATE]
    excludeResourceRules: # it may change all fields of these
    - apiGroups: [coordination.k8s.io]
      apiVersions: ["*"]
      resources: [leases]
      operations: [UPDATE]
    - apiGroups: ["", events.k8s.io]
      apiVersions: ["*"]
      resources: [events]
      operations: [UPDATE]
    - apiGroups: [loadbalance.k8s.io]
      apiVersions: ["*"]
      resources: [virtualnodeslices]
      operations: [UPDATE]
    - apiGroups: [admissionregistration.k8s.io] # the policy drover-coordinator-webhook restricts it
      apiVersions: ["*"]
      resources: [mutatingwebhookconfigurations]
      resourceNames: [drover-watchgroup]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-coordinator
    expression: >-
      request.userInfo.username == 'system:serviceaccount:fleet-system:drover-coordinator'
  variables:
  - name: before
    expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: labels
    expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: ours
    expression: "['loadbalance.k8s.io/vn', 'loadbalance.k8s.io/vn-bucket']"
  - name: free
    expression: >-
      ['labels', 'managedFields'] + (request.resource.group == 'loadbalance.k8s.io' ? ['finalizers'] : [])
  validations:
  - expression: >-
      object.all(f, f == 'metadata' || f in oldObject && object[f] == oldObject[f]) &&
      oldObject.all(f, f in object) &&
      object.metadata.all(f, f in variables.free || f in oldObject.metadata && object.metadata[f] == oldObject.metadata[f]) &&
      oldObject.metadata.all(f, f in variables.free || f in object.metadata) &&
      variables.labels.all(l, l in variables.ours || l in variables.before && variables.labels[l] == variables.before[l]) &&
      variables.before.all(l, l in variables.ours || l in variables.labels)
    message: >-
      the coordinator may change only the labels loadbalance.k8s.io/vn and loadbalance.k8s.io/vn-bucket
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-coordinator
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-coordinator
  validationActions: [Deny]
---
# Restricts the coordinator to its own Lease and those of members: without their Leases, other controllers stop, and nodes become NotReady.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-coordinator-leases
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      apiVersions: ["*"]
      resources: [leases]
      operations: [UPDATE, DELETE]
  matchConditions:
  - name: is-the-coordinator
    expression: >-
      request.userInfo.username == 'system:serviceaccount:fleet-system:drover-coordinator'
  validations:
  - expression: >-
      has(oldObject.metadata.labels) && 'loadbalance.k8s.io/watch-group' in oldObject.metadata.labels ||
      request.namespace == 'fleet-system' && request.name == 'drover-coordinator'
    message: "the Lease is not that of a member of a WatchGroup"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-coordinator-leases
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-coordinator-leases
  validationActions: [Deny]
