# Eight nodes are left with four pods each, and no saving is worth an eviction. The service then shrinks to a quarter. With deletion costs it
# leaves six of the nodes. Without them it loses pods on the fullest nodes, and more nodes stay.
# expect: evictions == 0
# expect: clusters.steered.nodes == 2
# expect: clusters.steered.deletionCostWrites <= 48
# expect: clusters.plain.nodes >= 3
# expect: clusters.plain.deletionCostWrites == 0
until: 1h30m
policy: {evictionPrice: 1000}
offerings:
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters:
- {id: steered, scheduler: drover}
- {id: plain, scheduler: drover, deletionCosts: false}
events:
- {at: 0s, cluster: steered, create: &batch {name: batch, replicas: 8, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 0s, cluster: plain, create: *batch}
- {at: 5m, cluster: steered, create: &web {name: web, replicas: 32, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 5m, cluster: plain, create: *web}
- {at: 10m, cluster: steered, delete: {name: batch}}
- {at: 10m, cluster: plain, delete: {name: batch}}
- {at: 30m, cluster: steered, scale: {name: web, replicas: 8}}
- {at: 30m, cluster: plain, scale: {name: web, replicas: 8}}
