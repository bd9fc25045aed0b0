# A filter that no part of Drover knows rejects the web pods in zone a, where nodes are cheapest. The scheduler is asked before the first
# request, so no node is launched there for them. Other pods of the same size still get the cheap nodes.
# expect: pending == 0
# expect: timeToBound.max <= 65
# expect: launches == nodes
# expect: offerings.dear == 3
# expect: offerings.cheap == 2
# expect: evictions == 0
seed: 1
until: 1h
offerings:
- {name: cheap, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: dear, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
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
    replicas: 12
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: "2"}}}]}}
- at: 1m
  cluster: east
  create:
    name: api
    replicas: 8
    template: {metadata: {labels: {app: api}}, spec: {containers: [{name: api, resources: {requests: {cpu: "2"}}}]}}
