# The stall lasts for more than ten minutes. The pods' messages count too few nodes, so these go on waiting, and a later burst is packed
# as in the cluster without a stall.
# expect: pending == 0
# expect: timeToBound.max <= 970
# expect: emptyNodes == 0
# expect: clusters.stock.costPerHour <= clusters.calm.costPerHour
# expect: clusters.drover.costPerHour <= clusters.calm.costPerHour
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.31, labels: {type: spot}, domains: *zones}
- {name: fixed-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.22, labels: {type: fixed}, domains: *zones}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: *zones}
- {name: fixed-64, allocatable: {cpu: "64", memory: 256Gi}, cost: 3.5, labels: {type: fixed}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 10s}
clusters: [{id: calm}, {id: stock}, {id: drover, scheduler: drover}]
events:
- {at: 0s, cluster: calm, create: {name: web, replicas: 40, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: stock, create: {name: web, replicas: 40, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: drover, create: {name: web, replicas: 40, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 10s, cluster: stock, stallScheduler: 15m}
- {at: 10s, cluster: drover, stallScheduler: 15m}
- {at: 25m, cluster: calm, scale: {name: web, replicas: 80}}
- {at: 25m, cluster: stock, scale: {name: web, replicas: 80}}
- {at: 25m, cluster: drover, scale: {name: web, replicas: 80}}
