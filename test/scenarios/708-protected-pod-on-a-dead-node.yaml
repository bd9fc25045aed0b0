# Kubernetes deletes a protected pod whose node is unreachable. Its annotation then keeps the node no longer.
# expect: pending == 0
# expect: launches == 2
# expect: nodes == 1
until: 3h
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: prod
  scheduler: drover
events:
- cluster: prod
  create:
    name: db
    kind: StatefulSet
    template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
- {at: 1h, cluster: prod, fault: {kind: nodesNotReady, count: 1}}
