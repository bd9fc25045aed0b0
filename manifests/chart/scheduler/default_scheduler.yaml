# Makes drover-scheduler the scheduler of new pods that name no other. The chart installs it only with scheduler.defaultFor, and then adds the
# variable allNamespaces.
#
# The API server runs policies in any order, and karpenter/fence.yaml depends on a pod's scheduler. So the chart also puts these variables and
# this mutation at the start of that policy. For that reason, all conditions are variables, and not selectors or matchConditions.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-default-scheduler
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Ignore # the pod then keeps kube-scheduler
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods]
      operations: [CREATE]
  variables:
  - name: namespaceLabel
    expression: "namespaceObject.metadata.?labels[?'drover.sh/scheduler'].orValue('').lowerAscii()"
  - name: inSelectedNamespace
    expression: "variables.allNamespaces ? variables.namespaceLabel != 'false' : variables.namespaceLabel == 'true'"
  # Drover's own pods, and those that they need, have to start while drover-scheduler does not run.
  - name: isSystemPod
    expression: >-
      request.namespace in ['kube-system', 'fleet-system'] || object.spec.?priorityClassName.orValue('').startsWith('system-')
  # The API server has already set default-scheduler in a pod that names none. Mirror pods have a nodeName.
  - name: needsDefaultScheduler
    expression: "object.spec.schedulerName == 'default-scheduler' && object.spec.?nodeName.orValue('') == ''"
  # Policies run before webhooks. A pod opts out if a webhook has to give it another scheduler.
  - name: optsOut
    expression: "object.metadata.?labels[?'drover.sh/scheduler'].orValue('').lowerAscii() == 'false'"
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        variables.inSelectedNamespace && !variables.isSystemPod && variables.needsDefaultScheduler && !variables.optsOut ?
        [JSONPatch{op: "replace", path: "/spec/schedulerName", value: "drover-scheduler"}] : []
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-default-scheduler
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-default-scheduler
