# The manager's role allows it to patch all nodes. This policy restricts it to nodes of the autoscaler's provider, and there to the label of the
# machine, the marks of a retiring node and the fields that a drain changes.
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
      'free': dyn(['fleet.lucy.sh/machine', 'node.kubernetes.io/exclude-from-external-load-balancers'])},
      {'before': dyn(oldObject.metadata.?annotations.orValue({})), 'after': dyn(object.metadata.?annotations.orValue({})),
      'free': dyn(['fleet.lucy.sh/cordoned-by-reclaim', 'fleet.lucy.sh/drained', 'fleet.lucy.sh/retiring', 'fleet.lucy.sh/stays'])},
      {'before': dyn(oldObject.spec), 'after': dyn(object.spec), 'free': dyn(['taints', 'unschedulable'])}]
  # The manager's own taints.
  - name: effects
    expression: "{'fleet.lucy.sh/reclaiming': 'NoSchedule', 'fleet.lucy.sh/closed': 'NoSchedule', 'fleet.lucy.sh/retiring': 'PreferNoSchedule', 'fleet.lucy.sh/steering': 'PreferNoSchedule'}"
  validations:
  # Simulated nodes in the earlier form have the second label.
  - expression: "['fleet.lucy.sh/provisioned', 'fleet.lucy.sh/kwok-machine'].exists(l, l in oldObject.metadata.?labels.orValue({}))"
    message: the manager may change only nodes with the label fleet.lucy.sh/provisioned, which their provider sets
    reason: Forbidden
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.free || k in p.after) &&
      p.after.all(k, k in p.free || (k in p.before && p.before[k] == p.after[k]))) &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: >-
      the manager may change only the label fleet.lucy.sh/machine, the annotations fleet.lucy.sh/cordoned-by-reclaim, fleet.lucy.sh/drained,
      fleet.lucy.sh/retiring and fleet.lucy.sh/stays, spec.unschedulable and its own taints of a node,
      and its label node.kubernetes.io/exclude-from-external-load-balancers
    reason: Forbidden
  - expression: >-
      ['node.kubernetes.io/exclude-from-external-load-balancers'].all(k,
      object.metadata.?labels[?k].orValue('drover') == oldObject.metadata.?labels[?k].orValue('drover'))
    message: the manager may set and remove the label node.kubernetes.io/exclude-from-external-load-balancers only with the value drover
    reason: Forbidden
  - expression: >-
      object.spec.?taints.orValue([]).filter(t, !(t.key in variables.effects) || t.effect != variables.effects[t.key]) ==
      oldObject.spec.?taints.orValue([]).filter(t, !(t.key in variables.effects) || t.effect != variables.effects[t.key])
    message: the manager may change only the taints fleet.lucy.sh/reclaiming:NoSchedule, fleet.lucy.sh/closed:NoSchedule, fleet.lucy.sh/steering:PreferNoSchedule and fleet.lucy.sh/retiring:PreferNoSchedule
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
# The manager's role allows it to delete all nodes. This policy restricts it to nodes of the autoscaler's provider that are not Ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-node-deletions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [DELETE]
  matchConditions:
  - name: is-the-manager
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager'
  validations:
  - expression: "'fleet.lucy.sh/provisioned' in oldObject.metadata.?labels.orValue({})"
    message: the manager may delete only nodes with the label fleet.lucy.sh/provisioned, which their provider sets
    reason: Forbidden
  - expression: "!oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')"
    message: the manager may not delete a node that is Ready
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-node-deletions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-node-deletions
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
---
# The manager's role allows it to patch all pods, which includes their images and labels. This policy restricts it to deletion costs that no user
# has set, to releasing a pod from its ReplicaSet until its successor is Ready, and to adding the tolerations for a drain to a bound pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-manager-pods
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [pods]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-manager
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-manager'
  variables:
  - name: before
    expression: oldObject.metadata.?annotations.orValue({})
  - name: after
    expression: object.metadata.?annotations.orValue({})
  - name: cost
    expression: "'controller.kubernetes.io/pod-deletion-cost'"
  - name: free
    expression: "[variables.cost, 'fleet.lucy.sh/deletion-cost', 'fleet.lucy.sh/released']"
  - name: drainTolerations
    expression: >-
      ['fleet.lucy.sh/closed', 'fleet.lucy.sh/reclaiming', 'node.kubernetes.io/unschedulable']
      .map(k, dyn({'key': k, 'operator': 'Exists', 'effect': 'NoSchedule'}))
  - name: addsOnlyDrainTolerations
    expression: >-
      has(oldObject.spec.nodeName) &&
      dyn(object.spec).?tolerations.orValue([]) == dyn(oldObject.spec).?tolerations.orValue([]) + variables.drainTolerations &&
      [dyn(oldObject.spec), dyn(object.spec)].all(s, s.all(k, k == 'tolerations' || dyn(oldObject.spec)[?k] == dyn(object.spec)[?k]))
  - name: ownersBefore
    expression: dyn(oldObject.metadata.?ownerReferences.orValue([]))
  - name: ownersAfter
    expression: dyn(object.metadata.?ownerReferences.orValue([]))
  # The owners of a pod while it is released, and those before or after that.
  - name: released
    expression: "'fleet.lucy.sh/released' in variables.after ? variables.ownersAfter : variables.ownersBefore"
  - name: ordinary
    expression: "'fleet.lucy.sh/released' in variables.after ? variables.ownersBefore : variables.ownersAfter"
  validations:
  - expression: >-
      variables.before.all(k, k in variables.free || k in variables.after) &&
      variables.after.all(k, k in variables.free || (k in variables.before && variables.before[k] == variables.after[k])) &&
      (object.spec == oldObject.spec || variables.addsOnlyDrainTolerations) &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers
    message: >-
      the manager may change only the owners of a pod, and its annotations controller.kubernetes.io/pod-deletion-cost,
      fleet.lucy.sh/deletion-cost and fleet.lucy.sh/released. It may also add the tolerations for a drain to a pod that has a node
    reason: Forbidden
  - expression: >-
      variables.ownersBefore == variables.ownersAfter ||
      ('fleet.lucy.sh/released' in variables.before) != ('fleet.lucy.sh/released' in variables.after) &&
      variables.ordinary.exists(o, o.kind == 'ReplicaSet' && o.?controller.orValue(false)) &&
      variables.ordinary.map(o, [o.apiVersion, o.kind, o.name, o.uid]) ==
      variables.released.filter(o, !(o.kind in ['Deployment', 'Rollout', 'Node'] && o.?controller.orValue(false))).map(o, [o.apiVersion, o.kind, o.name, o.uid])
    message: the manager may change the owners of a pod only to release it from its ReplicaSet, and to undo that
    reason: Forbidden
  - expression: >-
      !(variables.cost in variables.before) ||
      variables.before[?variables.cost] == variables.before[?'fleet.lucy.sh/deletion-cost'] ||
      variables.before[?variables.cost] == variables.after[?variables.cost]
    message: the manager may not change a deletion cost that a user has set
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-manager-pods
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-manager-pods
  validationActions: [Deny]
