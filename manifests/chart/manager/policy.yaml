# The manager's role allows it to patch all nodes. This policy restricts it to nodes of the autoscaler's provider, and there to the label of the
# machine and the fields that a drain changes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-manager
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager'
  variables:
  # Maps whose keys must not change, except for those in free.
  - name: parts
    expression: >-
      [{'before': dyn(oldObject.metadata.?labels.orValue({})), 'after': dyn(object.metadata.?labels.orValue({})),
      'free': dyn(['fleet.lucy.sh/machine'])},
      {'before': dyn(oldObject.metadata.?annotations.orValue({})), 'after': dyn(object.metadata.?annotations.orValue({})),
      'free': dyn(['fleet.lucy.sh/cordoned-by-reclaim'])},
      {'before': dyn(oldObject.spec), 'after': dyn(object.spec), 'free': dyn(['taints', 'unschedulable'])}]
  validations:
  # Simulated nodes of release b39c076 have the second label.
  - expression: "['fleet.lucy.sh/provisioned', 'fleet.lucy.sh/kwok-machine'].exists(l, l in oldObject.metadata.?labels.orValue({}))"
    message: the manager may change only nodes with the label fleet.lucy.sh/provisioned, which their provider sets
    reason: Forbidden
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.free || k in p.after) &&
      p.after.all(k, k in p.free || (k in p.before && p.before[k] == p.after[k]))) &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: >-
      the manager may change only the label fleet.lucy.sh/machine, the annotation fleet.lucy.sh/cordoned-by-reclaim,
      spec.unschedulable and the taint fleet.lucy.sh/reclaiming of a node
    reason: Forbidden
  - expression: >-
      object.spec.?taints.orValue([]).filter(t, t.key != 'fleet.lucy.sh/reclaiming') ==
      oldObject.spec.?taints.orValue([]).filter(t, t.key != 'fleet.lucy.sh/reclaiming') &&
      object.spec.?taints.orValue([]).all(t, t.key != 'fleet.lucy.sh/reclaiming' || t.effect == 'NoSchedule')
    message: the manager may change only the taint fleet.lucy.sh/reclaiming, with effect NoSchedule
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-nodes
  validationActions: [Deny]
---
# Refuses the manager's evictions in kube-system: nodes with such pods, except those of DaemonSets, are not reclaimed. To allow these evictions, run
# kubectl label namespace kube-system fleet.lucy.sh/allow-eviction=true
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-evictions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [pods/eviction]
      operations: [CREATE]
  matchConditions:
  - name: is-the-manager
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager'
  validations:
  - expression: >-
      request.namespace != 'kube-system' ||
      namespaceObject.metadata.?labels[?'fleet.lucy.sh/allow-eviction'].orValue('') == 'true'
    message: >-
      the manager evicts no pods from kube-system unless the namespace has the label fleet.lucy.sh/allow-eviction=true
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-evictions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-evictions
  validationActions: [Deny]
---
# The manager's role allows it to patch the status of pods. This policy restricts it to nominatedNodeName.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-nominations
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [pods/status]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-manager
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager'
  variables:
  - name: before
    expression: dyn(oldObject.?status.orValue({}))
  - name: after
    expression: dyn(object.?status.orValue({}))
  validations:
  - expression: >-
      variables.before.all(k, k == 'nominatedNodeName' || k in variables.after) &&
      variables.after.all(k, k == 'nominatedNodeName' || (k in variables.before && variables.before[k] == variables.after[k])) &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers
    message: the manager may change only status.nominatedNodeName of a pod
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-nominations
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-nominations
  validationActions: [Deny]
