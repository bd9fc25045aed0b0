# The Job's role allows it to patch all nodes. This policy restricts it to removing the manager's marks.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-remove-marks-nodes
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
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-remove-marks'
  variables:
  - name: annotations
    expression: oldObject.metadata.?annotations.orValue({})
  # Maps that must not change, except that they may lose the keys in marks.
  - name: parts
    expression: >-
      [{'before': dyn(oldObject.metadata.?labels.orValue({})), 'after': dyn(object.metadata.?labels.orValue({})),
      'marks': dyn(['node.kubernetes.io/exclude-from-external-load-balancers'].filter(k, oldObject.metadata.?labels[?k].orValue('') == 'drover'))},
      {'before': dyn(variables.annotations), 'after': dyn(object.metadata.?annotations.orValue({})),
      'marks': dyn(['fleet.lucy.sh/cordoned-by-reclaim', 'fleet.lucy.sh/retiring', 'fleet.lucy.sh/stays'] +
      ['fleet.lucy.sh/taken-over', 'karpenter.sh/do-not-disrupt'].filter(k, 'fleet.lucy.sh/taken-over' in variables.annotations))}]
  validations:
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.marks || k in p.after) && p.after.all(k, k in p.before && p.before[k] == p.after[k])) &&
      [dyn(oldObject.spec), dyn(object.spec)].all(s, s.all(k, k in ['taints', 'unschedulable'] || dyn(oldObject.spec)[?k] == dyn(object.spec)[?k])) &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the Job may only remove the manager's marks from a node
    reason: Forbidden
  - expression: >-
      object.spec.?taints.orValue([]).all(t, t in oldObject.spec.?taints.orValue([])) &&
      oldObject.spec.?taints.orValue([]).all(t, t.key.startsWith('fleet.lucy.sh/') || t in object.spec.?taints.orValue([]))
    message: the Job may add no taint, and remove only those of fleet.lucy.sh
    reason: Forbidden
  - expression: >-
      object.spec.?unschedulable.orValue(false) == oldObject.spec.?unschedulable.orValue(false) ||
      !object.spec.?unschedulable.orValue(false) && 'fleet.lucy.sh/cordoned-by-reclaim' in variables.annotations
    message: the Job may cordon no node, and uncordon only those with the annotation fleet.lucy.sh/cordoned-by-reclaim
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-remove-marks-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-remove-marks-nodes
  validationActions: [Deny]
---
# The same for pods and their status.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-remove-marks-pods
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [pods, pods/status]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-remove-marks'
  variables:
  - name: annotations
    expression: oldObject.metadata.?annotations.orValue({})
  # Maps that must not change, except that they may lose the keys in marks.
  - name: parts
    expression: >-
      [{'before': dyn(variables.annotations), 'after': dyn(object.metadata.?annotations.orValue({})),
      'marks': dyn(['fleet.lucy.sh/deletion-cost', 'fleet.lucy.sh/released'] +
      ['controller.kubernetes.io/pod-deletion-cost'].filter(k, variables.annotations[?k] == variables.annotations[?'fleet.lucy.sh/deletion-cost']))},
      {'before': dyn(oldObject.status), 'after': dyn(object.status), 'marks': dyn(['nominatedNodeName'])}]
  - name: ownersBefore
    expression: dyn(oldObject.metadata.?ownerReferences.orValue([]))
  - name: ownersAfter
    expression: dyn(object.metadata.?ownerReferences.orValue([]))
  validations:
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.marks || k in p.after) && p.after.all(k, k in p.before && p.before[k] == p.after[k])) &&
      object.spec == oldObject.spec &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers
    message: the Job may only remove the manager's marks from a pod
    reason: Forbidden
  - expression: >-
      variables.ownersBefore == variables.ownersAfter ||
      'fleet.lucy.sh/released' in variables.annotations &&
      variables.ownersAfter.exists(o, o.kind == 'ReplicaSet' && o.?controller.orValue(false)) &&
      variables.ownersAfter.map(o, [o.apiVersion, o.kind, o.name, o.uid]) ==
      variables.ownersBefore.filter(o, !(o.kind in ['Deployment', 'Rollout', 'Node'] && o.?controller.orValue(false))).map(o, [o.apiVersion, o.kind, o.name, o.uid])
    message: the Job may change the owners of a pod only to return a released one to its ReplicaSet
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-remove-marks-pods
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-remove-marks-pods
  validationActions: [Deny]
---
# The Job evicts released pods whose ReplicaSet is deleted. A policy cannot see the pod of an eviction, so the Job has the manager's limit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-remove-marks-evictions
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
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-remove-marks'
  validations:
  - expression: >-
      request.namespace != 'kube-system' ||
      namespaceObject.metadata.?labels[?'fleet.lucy.sh/allow-eviction'].orValue('') == 'true'
    message: the Job evicts no pods from kube-system unless the namespace has the label fleet.lucy.sh/allow-eviction=true
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-remove-marks-evictions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-remove-marks-evictions
  validationActions: [Deny]
---
# The Job restores the quotas of ClusterQueues and Cohorts that the manager has lowered.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-remove-marks-quotas
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [kueue.x-k8s.io]
      apiVersions: ["*"]
      resources: [clusterqueues, cohorts]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-remove-marks'
  variables:
  - name: annotations
    expression: oldObject.metadata.?annotations.orValue({})
  # Maps whose keys must not change, except for the one in free.
  - name: parts
    expression: >-
      [{'before': dyn(variables.annotations), 'after': dyn(object.metadata.?annotations.orValue({})), 'free': dyn('fleet.lucy.sh/written-quota')},
      {'before': dyn(dyn(oldObject).?spec.orValue({})), 'after': dyn(dyn(object).?spec.orValue({})), 'free': dyn('resourceGroups')}]
  validations:
  - expression: >-
      'fleet.lucy.sh/written-quota' in variables.annotations && !('fleet.lucy.sh/written-quota' in object.metadata.?annotations.orValue({}))
    message: the Job may change only objects from which it removes the annotation fleet.lucy.sh/written-quota
    reason: Forbidden
  - expression: >-
      variables.parts.all(p, p.before.all(k, k == p.free || k in p.after) &&
      p.after.all(k, k == p.free || (k in p.before && p.before[k] == p.after[k]))) &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the Job may change only spec.resourceGroups and the annotation fleet.lucy.sh/written-quota
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-remove-marks-quotas
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-remove-marks-quotas
  validationActions: [Deny]
