# A pod takes ten minutes to stop, and the plan has its room for a new pod. That gets another node after the settle time, without trials.
# expect: pending == 0
# expect: timeToBound.max <= 82
# expect: launches == 2
# expect: nodes == 1
seed: 1
until: 1h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.31, labels: {type: spot}, domains: *zones}
- {name: fixed-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.22, labels: {type: fixed}, domains: *zones}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: *zones}
- {name: fixed-64, allocatable: {cpu: "64", memory: 256Gi}, cost: 3.5, labels: {type: fixed}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 10s}
clusters: [{id: east, pods: {stop: 10m}}]
events:
- {at: 0s, cluster: east, create: {name: slow, replicas: 1, template: {metadata: {labels: {app: slow}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "7"}}}]}}}}
- {at: 5m, cluster: east, delete: {name: slow}}
- {at: 5m, cluster: east, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "6"}}}]}}}}
