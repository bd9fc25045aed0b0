# The autoscaler's role allows it to create and delete all nodes, NodeClaims of Karpenter, and Machines of Cluster API. This policy restricts it to
# those with the label fleet.lucy.sh/provisioned, which the provider sets. Simulated nodes in the earlier form have fleet.lucy.sh/kwok-machine instead.
# kwok/policy.yaml has further rules for Nodes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: drover-autoscaler-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      resources: [nodes]
      operations: [CREATE, DELETE]
    - apiGroups: [karpenter.sh]
      apiVersions: ["*"]
      resources: [nodeclaims]
      operations: [CREATE, UPDATE, DELETE]
    - apiGroups: [cluster.x-k8s.io, infrastructure.cluster.x-k8s.io, bootstrap.cluster.x-k8s.io]
      apiVersions: ["*"]
      resources: ["*"]
      operations: [CREATE, DELETE]
  matchConditions:
  - name: is-the-autoscaler
    expression: request.userInfo.username == 'system:serviceaccount:fleet-system:drover-autoscaler'
  validations:
  - expression: >-
      request.operation == 'UPDATE' || 'fleet.lucy.sh/provisioned' in
      (request.operation == 'DELETE' ? oldObject : object).metadata.?labels.orValue({}) ||
      request.operation == 'DELETE' && request.resource.resource == 'nodes' &&
      'fleet.lucy.sh/kwok-machine' in oldObject.metadata.?labels.orValue({})
    message: the autoscaler may create and delete only nodes, NodeClaims and Machines with the label fleet.lucy.sh/provisioned
    reason: Forbidden
  # With the right to take NodePools over, it adopts NodeClaims. nodepools/policy.yaml restricts that.
  - expression: >-
      request.operation != 'UPDATE' || 'fleet.lucy.sh/provisioned' in oldObject.metadata.?labels.orValue({}) ||
      authorizer.group('karpenter.sh').resource('nodepools').check('patch').allowed()
    message: the autoscaler may change only NodeClaims with the label fleet.lucy.sh/provisioned
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: drover-autoscaler-nodes
  labels:
    app.kubernetes.io/part-of: drover
spec:
  policyName: drover-autoscaler-nodes
  validationActions: [Deny]
