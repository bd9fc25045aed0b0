# Nodes of the cheapest offering register, but never lose their startup taint. The first one counts as a failure, so later pods get
# the other offering.
# expect: pending == 0
# expect: timeToBound.p50 <= 300
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 6h
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: n-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.32, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
- {launch: 30s, register: 20s, usable: 100h, startupTaints: [{key: network-not-ready, effect: NoSchedule}], offering: n-8}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 6, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 2h, cluster: prod, scale: {name: web, replicas: 20}}
- {at: 4h, cluster: prod, scale: {name: web, replicas: 34}}
