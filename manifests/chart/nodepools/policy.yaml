# Its roles allow the autoscaler to patch all NodePools, NodeClaims and nodes. This policy restricts it to the fields with which it takes a
# NodePool over and gives it back.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-autoscaler-nodepools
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
    - apiGroups: [karpenter.sh]
      apiVersions: ["*"]
      resources: [nodeclaims, nodepools]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-autoscaler
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-autoscaler'
  variables:
  - name: isPool
    expression: request.resource.resource == 'nodepools'
  - name: isNode
    expression: request.resource.resource == 'nodes'
  # The keys in free may change. Other keys of Drover may be removed from NodeClaims and nodes. All other keys must stay as they are.
  - name: parts
    expression: >-
      [{'before': dyn(oldObject.metadata.?labels.orValue({})), 'after': dyn(object.metadata.?labels.orValue({})),
      'free': dyn(variables.isPool ? ['fleet.lucy.sh/managed'] : ['fleet.lucy.sh/provisioned'])},
      {'before': dyn(oldObject.metadata.?annotations.orValue({})), 'after': dyn(object.metadata.?annotations.orValue({})),
      'free': dyn(['fleet.lucy.sh/taken-over'] + (variables.isPool ? [] : ['fleet.lucy.sh/request', 'karpenter.sh/do-not-disrupt']))},
      {'before': dyn(oldObject.spec), 'after': dyn(object.spec),
      'free': dyn(variables.isPool ? ['limits'] : variables.isNode ? ['taints', 'unschedulable'] : [])}] +
      (variables.isPool ? [{'before': dyn(oldObject.spec.?limits.orValue({})), 'after': dyn(object.spec.?limits.orValue({})),
      'free': dyn(['fleet.lucy.sh/taken-over'])}] : [])
  validations:
  - expression: "variables.isPool || 'karpenter.sh/nodepool' in oldObject.metadata.?labels.orValue({})"
    message: the autoscaler may change only nodes and NodeClaims with the label karpenter.sh/nodepool
    reason: Forbidden
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.free || k in p.after || !variables.isPool && k.startsWith('fleet.lucy.sh/') ||
      k == 'node.kubernetes.io/exclude-from-external-load-balancers' && p.before[k] == 'drover') &&
      p.after.all(k, k in p.free || (k in p.before && p.before[k] == p.after[k]))) &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    messageExpression: >-
      variables.isPool ?
      'the autoscaler may change only the label fleet.lucy.sh/managed, and the annotation and the limit fleet.lucy.sh/taken-over of a NodePool' :
      'the autoscaler may set only the label fleet.lucy.sh/provisioned and the annotations fleet.lucy.sh/taken-over, fleet.lucy.sh/request and ' +
      'karpenter.sh/do-not-disrupt of a node or NodeClaim, and remove only these and other keys of fleet.lucy.sh'
    reason: Forbidden
  - expression: >-
      !variables.isPool ||
      object.metadata.?labels[?'fleet.lucy.sh/managed'].orValue('') in ['false', oldObject.metadata.?labels[?'fleet.lucy.sh/managed'].orValue('')]
    message: the autoscaler may set the label fleet.lucy.sh/managed only to false
    reason: Forbidden
  - expression: >-
      !variables.isNode ||
      object.spec.?taints.orValue([]).all(t, t in oldObject.spec.?taints.orValue([])) &&
      oldObject.spec.?taints.orValue([]).all(t, t.key.startsWith('fleet.lucy.sh/') || t in object.spec.?taints.orValue([]))
    message: the autoscaler may add no taint, and remove only those of fleet.lucy.sh
    reason: Forbidden
  - expression: >-
      !variables.isNode || object.spec.?unschedulable.orValue(false) == oldObject.spec.?unschedulable.orValue(false) ||
      !object.spec.?unschedulable.orValue(false) && 'fleet.lucy.sh/cordoned-by-reclaim' in oldObject.metadata.?annotations.orValue({})
    message: the autoscaler may cordon no node, and uncordon only those with the annotation fleet.lucy.sh/cordoned-by-reclaim
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-autoscaler-nodepools
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-autoscaler-nodepools
  validationActions: [Deny]
