# The scheduler stalls from 10 s to 310 s, and its messages show that. The first nodes stay, no trial is launched, and a later
# burst is packed as in the cluster without a stall.
# expect: pending == 0
# expect: timeToBound.max <= 310
# expect: clusters.stock.launches <= clusters.calm.launches
# expect: clusters.drover.launches <= clusters.calm.launches
# expect: evictions == 0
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
- {at: 10s, cluster: stock, stallScheduler: 5m}
- {at: 10s, cluster: drover, stallScheduler: 5m}
- {at: 15m, cluster: calm, scale: {name: web, replicas: 80}}
- {at: 15m, cluster: stock, scale: {name: web, replicas: 80}}
- {at: 15m, cluster: drover, scale: {name: web, replicas: 80}}
