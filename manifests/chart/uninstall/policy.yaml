# The Job's role allows it to patch all nodes. This policy restricts it to removing the manager's marks.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-nodes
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
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  variables:
  - name: annotations
    expression: oldObject.metadata.?annotations.orValue({})
  # Maps that must not change, except that they may lose the keys in marks.
  - name: parts
    expression: >-
      [{'before': dyn(oldObject.metadata.?labels.orValue({})), 'after': dyn(object.metadata.?labels.orValue({})),
      'marks': dyn(['node.kubernetes.io/exclude-from-external-load-balancers'].filter(k, oldObject.metadata.?labels[?k].orValue('') == 'drover'))},
      {'before': dyn(variables.annotations), 'after': dyn(object.metadata.?annotations.orValue({})),
      'marks': dyn(['fleet.lucy.sh/cordoned-by-reclaim', 'fleet.lucy.sh/drained', 'fleet.lucy.sh/retiring', 'fleet.lucy.sh/stays'] +
      ['fleet.lucy.sh/taken-over', 'karpenter.sh/do-not-disrupt'].filter(k, 'fleet.lucy.sh/taken-over' in variables.annotations))}]
  validations:
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.marks || k in p.after) && p.after.all(k, k in p.before && p.before[k] == p.after[k])) &&
      [dyn(oldObject.spec), dyn(object.spec)].all(s, s.all(k, k in ['taints', 'unschedulable'] || dyn(oldObject.spec)[?k] == dyn(object.spec)[?k])) &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the Job may only remove the manager's taints, labels and annotations from a node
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
  name: drover-uninstall-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-nodes
  validationActions: [Deny]
---
# The same for pods and their status.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-pods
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
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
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
    message: the Job may only remove the manager's annotations and nomination from a pod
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
  name: drover-uninstall-pods
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-pods
  validationActions: [Deny]
---
# The Job evicts released pods whose ReplicaSet is deleted. A policy cannot see the pod of an eviction, so the Job has the manager's limit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-evictions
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
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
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
  name: drover-uninstall-evictions
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-evictions
  validationActions: [Deny]
---
# The Job restores the quotas of ClusterQueues and Cohorts that the manager has lowered.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-quotas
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
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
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
  name: drover-uninstall-quotas
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-quotas
  validationActions: [Deny]
---
# The Job deletes the Nodes of the provider kwok. Those in the earlier form have the label fleet.lucy.sh/kwok-machine.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-simulated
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
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  validations:
  - expression: >-
      oldObject.spec.?providerID.orValue('').startsWith('kwok://') &&
      ['fleet.lucy.sh/provisioned', 'fleet.lucy.sh/kwok-machine'].exists(l, l in oldObject.metadata.?labels.orValue({}))
    message: the Job may delete only simulated nodes
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-simulated
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-simulated
  validationActions: [Deny]
---
# The Job ends the back-offs of Workloads, and their moves to other flavors.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-workloads
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [kueue.x-k8s.io]
      apiVersions: ["*"]
      resources: [workloads]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  variables:
  - name: annotations
    expression: oldObject.metadata.?annotations.orValue({})
  # Maps whose keys must not change, except for those in free.
  - name: parts
    expression: >-
      [{'before': dyn(variables.annotations), 'after': dyn(object.metadata.?annotations.orValue({})),
      'free': dyn(['fleet.lucy.sh/queued-again-at', 'fleet.lucy.sh/retries', 'fleet.lucy.sh/fallback'] +
      ['kueue.x-k8s.io/workload-allowed-resource-flavors'].filter(k, 'fleet.lucy.sh/fallback' in variables.annotations))},
      {'before': dyn(oldObject).spec, 'after': dyn(object).spec,
      'free': dyn(['active'].filter(k, 'fleet.lucy.sh/queued-again-at' in variables.annotations))}]
  validations:
  - expression: >-
      variables.parts.all(p, p.before.all(k, k in p.free || k in p.after) &&
      p.after.all(k, k in p.free || (k in p.before && p.before[k] == p.after[k]))) &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    message: the Job may only end the back-off of a Workload, and its move to other flavors
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-workloads
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-workloads
  validationActions: [Deny]
---
# The end of a back-off, the move of a backfill and the expected start are in the status of a Workload.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-workload-status
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [kueue.x-k8s.io]
      apiVersions: ["*"]
      resources: [workloads/status]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  variables:
  - name: before
    expression: dyn(oldObject).?status.orValue({})
  - name: after
    expression: dyn(object).?status.orValue({})
  - name: conditions
    expression: variables.before.?conditions.orValue([])
  validations:
  - expression: >-
      variables.conditions.exists(c, c.type == 'fleet.lucy.sh/ExpectedStart' ||
      (c.type == 'Evicted' && (c.reason == 'CapacityBackOff' || c.message.startsWith('Not an eviction: Drover'))))
    message: the Job may change the status only of a Workload that Drover has written to
    reason: Forbidden
  - expression: >-
      variables.after.all(k, k in ['conditions', 'requeueState'] || (k in variables.before && variables.before[k] == variables.after[k]))
    message: the Job may only change the conditions of a Workload, and end its back-off
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-workload-status
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-workload-status
  validationActions: [Deny]
---
# The Job makes Drover's AdmissionChecks inactive.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-checks
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [kueue.x-k8s.io]
      apiVersions: ["*"]
      resources: [admissionchecks/status]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  validations:
  - expression: dyn(oldObject).spec.controllerName == 'fleet.lucy.sh/available-capacity'
    message: the Job may change only Drover's AdmissionChecks
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-checks
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-checks
  validationActions: [Deny]
---
# The Job removes the coordinator's finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-finalizers
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [loadbalance.k8s.io]
      apiVersions: ["*"]
      resources: [watchgroups, virtualnodeslices]
      operations: [UPDATE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  validations:
  - expression: >-
      dyn(object).?spec == dyn(oldObject).?spec &&
      object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
      object.metadata.?finalizers.orValue([]) == oldObject.metadata.?finalizers.orValue([]).filter(f, f != 'loadbalance.k8s.io/coordinator')
    message: the Job may only remove the finalizer loadbalance.k8s.io/coordinator
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-finalizers
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-finalizers
  validationActions: [Deny]
---
# The Job deletes the objects that Drover's programs have derived.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-uninstall-derived
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [fleet.lucy.sh]
      apiVersions: ["*"]
      resources: [availablecapacities, upcomingnodes, capacityrequests]
      operations: [DELETE]
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [events]
      operations: [DELETE]
  matchConditions:
  - name: is-the-job
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-uninstall'
  validations:
  - expression: >-
      request.resource.resource == 'events' ? dyn(oldObject).?reportingComponent.orValue('') == 'drover-rollup' :
      request.resource.resource == 'capacityrequests' ? 'fleet.lucy.sh/pod-uid' in oldObject.metadata.?labels.orValue({}) :
      oldObject.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') == 'drover-manager'
    message: the Job may delete only objects that Drover has written
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-uninstall-derived
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-uninstall-derived
  validationActions: [Deny]
