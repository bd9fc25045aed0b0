# Only one of five offerings accepts the pods. They all run within three launch times.
# expect: pending == 0
# expect: timeToBound.max <= 150
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
# expect: offerings.fixed-4 == nodes
seed: 1
until: 2h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.31, labels: {type: spot}, domains: *zones}
- {name: fixed-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.22, labels: {type: fixed}, domains: *zones}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: *zones}
- {name: fixed-64, allocatable: {cpu: "64", memory: 256Gi}, cost: 3.5, labels: {type: fixed}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 10s, rejects: {app: web}}
- {offering: fixed-4, launch: 40s, register: 10s}
clusters: [{id: one}, {id: many}]
events:
- {at: 0s, cluster: one, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: many, create: {name: web, replicas: 40, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
