# The Nodes and NodeClaims of a NodePool that is taken over have karpenter.sh/do-not-disrupt already, to keep Karpenter away. So Drover cannot
# see that a user sets it, and this policy refuses such a request. A policy gets only the patched object, and not the patch. It recognizes the
# request by its field manager.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-node-protection
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchExpressions:
      - {key: fleet.lucy.sh/provisioned, operator: Exists}
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [UPDATE]
    - apiGroups: [karpenter.sh]
      apiVersions: ["*"]
      resources: [nodeclaims]
      operations: [UPDATE]
  matchConditions:
  - name: names-its-field-manager
    expression: has(request.options.fieldManager)
  - name: has-drovers-annotations
    expression: >-
      'fleet.lucy.sh/taken-over' in object.metadata.?annotations.orValue({}) &&
      object.metadata.annotations[?'karpenter.sh/do-not-disrupt'].orValue('') == 'true'
  - name: is-not-protected
    expression: object.metadata.annotations[?'cluster-autoscaler.kubernetes.io/scale-down-disabled'].orValue('') != 'true'
  variables:
  - name: manager
    expression: string(request.options.fieldManager)
  - name: before
    expression: oldObject.metadata.?annotations.orValue({})
  - name: changesNothing
    expression: >-
      object.metadata.annotations == variables.before && object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
      dyn(object).spec == dyn(oldObject).spec
  # The user has removed the annotation, and the autoscaler has not put it back yet.
  - name: setsItAgain
    expression: >-
      variables.manager.startsWith('kubectl') && 'fleet.lucy.sh/taken-over' in variables.before &&
      variables.before[?'karpenter.sh/do-not-disrupt'].orValue('') != 'true'
  # A manifest that also has fleet.lucy.sh/taken-over is a copy of the object, and asks for no protection.
  - name: manifest
    expression: object.metadata.annotations[?'kubectl.kubernetes.io/last-applied-configuration'].orValue('')
  - name: appliesOnClient
    expression: >-
      variables.manager == 'kubectl-client-side-apply' &&
      variables.manifest.contains('"karpenter.sh/do-not-disrupt":"true"') && !variables.manifest.contains('"fleet.lucy.sh/taken-over"')
  - name: appliesOnServer
    expression: >-
      dyn(object.metadata).?managedFields.orValue([]).filter(e, e.?manager.orValue('') == variables.manager && e.operation == 'Apply')
      .map(e, e.?fieldsV1[?'f:metadata'][?'f:annotations'].orValue({}))
      .exists(keys, 'f:karpenter.sh/do-not-disrupt' in keys && !('f:fleet.lucy.sh/taken-over' in keys))
  validations:
  - expression: "!(variables.manager in ['kubectl-annotate', 'kubectl-patch'] && variables.changesNothing)"
    message: >-
      this request changes nothing. karpenter.sh/do-not-disrupt is already set, and does not protect the Node, as Drover has taken its
      NodePool over. To protect the Node, annotate it with cluster-autoscaler.kubernetes.io/scale-down-disabled=true
    reason: Forbidden
  - expression: "!variables.setsItAgain && !variables.appliesOnClient && !variables.appliesOnServer"
    message: >-
      karpenter.sh/do-not-disrupt does not protect the Node, as Drover has taken its NodePool over.
      To protect the Node, annotate it with cluster-autoscaler.kubernetes.io/scale-down-disabled=true
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-node-protection
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-node-protection
  validationActions: [Deny]
