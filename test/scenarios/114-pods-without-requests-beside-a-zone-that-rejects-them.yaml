# A filter rejects the web pods in zone a, where nodes are cheapest. Some of them find room at once, so they have no request with exclusions.
# The cluster has to come to rest all the same.
# expect: pending == 0
# expect: timeToBound.max <= 150
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 6h
offerings:
- {name: cheap, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: dear, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: b, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
- {offering: "", domain: a, launch: 30s, register: 20s, rejects: {app: web}}
clusters:
- id: east
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: "1", memory: 4Gi}}]
events:
- at: 1m
  cluster: east
  create:
    name: web
    replicas: 10
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: "2"}}}]}}
- {at: 10m, cluster: east, rollout: {name: web}}
- {at: 30m, cluster: east, scale: {name: web, replicas: 6}}
- {at: 50m, cluster: east, rollout: {name: web}}
