# The provider ends two empty nodes that are cordoned, but not reported as drained yet. The autoscaler has not reclaimed them.
# expect: nodes == 0
# expect: reclaims == 0
seed: 1
until: 2h
offerings:
- {name: cpu, allocatable: {cpu: "20", memory: 64Gi}, cost: 1, domains: [{name: a, stock: 10}]}
clusters:
- id: east
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 40
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: "1"}}}]}}
- {at: 1h, cluster: east, scale: {name: web, replicas: 0}}
- {at: 61m, cluster: east, interrupt: {offering: cpu, count: 2, notice: 1s}}
