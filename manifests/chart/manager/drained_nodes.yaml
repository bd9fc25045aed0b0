# The manager annotates a Node with fleet.lucy.sh/drained before it tells the autoscaler that the drain has ended. From then on the machine
# can be terminated at any moment, so this policy refuses to open or to protect the Node. Drover removes the annotation when it returns a
# Node to service.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-drained-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector:
      matchExpressions:
      - {key: fleet.lucy.sh/machine, operator: Exists}
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [UPDATE]
  variables:
  - name: isDrained
    expression: >-
      'fleet.lucy.sh/drained' in object.metadata.?annotations.orValue({}) &&
      oldObject.?spec.?taints.orValue([]).exists(t, t.key == 'fleet.lucy.sh/reclaiming' &&
      t.?value.orValue('') == object.metadata.annotations['fleet.lucy.sh/drained'])
  # An earlier manager, which can lead during a rollout, leaves the annotation when it uncordons a Node.
  - name: applies
    expression: variables.isDrained && request.userInfo.username != 'system:serviceaccount:fleet-system:drover-manager'
  - name: protections
    expression: >-
      ['cluster-autoscaler.kubernetes.io/scale-down-disabled'] +
      ('fleet.lucy.sh/taken-over' in object.metadata.annotations ? [] : ['karpenter.sh/do-not-disrupt'])
  validations:
  - expression: >-
      !variables.applies ||
      object.spec.?taints.orValue([]).exists(t, t.key == 'fleet.lucy.sh/reclaiming' && t.effect == 'NoSchedule') &&
      (object.spec.?unschedulable.orValue(false) || !oldObject.spec.?unschedulable.orValue(false))
    message: >-
      this Node is drained, and its machine may be terminated at any moment. New pods would end with it. Drover uncordons the Node if it
      keeps the machine. To open the Node at that risk, first remove its annotation fleet.lucy.sh/drained
    reason: Forbidden
  - expression: >-
      !variables.applies || variables.protections.all(k, object.metadata.annotations[?k].orValue('') != 'true' ||
      oldObject.metadata.?annotations[?k].orValue('') == 'true')
    message: it is too late to protect this Node. It is drained, and its machine may be terminated at any moment
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-drained-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-drained-nodes
  validationActions: [Deny]
