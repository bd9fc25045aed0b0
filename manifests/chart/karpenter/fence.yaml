# Adds a node affinity to pods. Those of drover-scheduler run only on Drover's nodes, so they match no NodePool and Karpenter launches no nodes for
# them. Other pods, except those of DaemonSets, run only on other nodes. Pods that already use the label are not changed.
#
# It needs Kubernetes 1.36. The chart omits it where Drover takes over NodePools, and where karpenter.fence is false. With scheduler.defaultFor, it
# adds the variables and the mutation of scheduler/default_scheduler.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: drover-karpenter-fence
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods]
      operations: [CREATE]
  matchConditions:
  - name: no-daemon
    expression: "!object.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'DaemonSet')"
  - name: needs-a-node # kubelet refuses pods whose affinity excludes their nodeName, as for `kubectl debug node`
    expression: "object.spec.?nodeName.orValue('') == ''"
  variables:
  - name: drover
    expression: "object.spec.?schedulerName.orValue('') == 'drover-scheduler'"
  - name: key
    expression: "variables.drover ? 'karpenter.sh/nodepool' : 'fleet.lucy.sh/provisioned'"
  - name: present
    expression: >-
      object.spec.?affinity.?nodeAffinity.?requiredDuringSchedulingIgnoredDuringExecution.?nodeSelectorTerms.orValue([])
  - name: named
    expression: >-
      variables.key in object.spec.?nodeSelector.orValue({}) ||
      variables.present.exists(t, t.?matchExpressions.orValue([]).exists(e, e.key == variables.key))
  - name: terms
    expression: >-
      size(variables.present) == 0 ? [{"matchFields": [], "matchExpressions": []}] : variables.present.map(t, {
      "matchFields": t.?matchFields.orValue([]).map(e, {"key": dyn(e.key), "operator": dyn(e.operator), "values": dyn(e.?values.orValue([]))}),
      "matchExpressions": t.?matchExpressions.orValue([]).map(e,
      {"key": dyn(e.key), "operator": dyn(e.operator), "values": dyn(e.?values.orValue([]))})})
  # One of the terms has to match. Karpenter ignores a pod whose first term excludes its label. On AWS and GCP, nodes without a NodePool have
  # this label, too: its value is empty, or the one that Drover sets.
  - name: fenced
    expression: >-
      variables.terms.map(t, {"matchFields": t.matchFields, "matchExpressions": t.matchExpressions +
      [{"key": dyn(variables.key), "operator": dyn("DoesNotExist"), "values": dyn([])}]}) +
      (variables.drover ? variables.terms.map(t, {"matchFields": t.matchFields, "matchExpressions": t.matchExpressions +
      [{"key": dyn(variables.key), "operator": dyn("In"), "values": dyn(["", "drover"])}]}) : [])
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        variables.named ? [] :
        (has(object.spec.affinity) ? [] : [JSONPatch{op: "add", path: "/spec/affinity", value: {}}]) +
        (has(object.spec.affinity) && has(object.spec.affinity.nodeAffinity) ? [] :
        [JSONPatch{op: "add", path: "/spec/affinity/nodeAffinity", value: {}}]) +
        [JSONPatch{op: "add", path: "/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution",
        value: {"nodeSelectorTerms": variables.fenced}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: drover-karpenter-fence
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-karpenter-fence
