# The scheduler binds one pod of a burst, and then pauses. The other pods have not failed on their nodes, so no trial is launched.
# expect: pending == 0
# expect: clusters.stock.launches == 16
# expect: clusters.drover.launches == 16
until: 1h
offerings:
- {name: a100, cost: 32.77, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: a100-80, cost: 40.96, allocatable: *node, domains: *zones}
- {name: h100, cost: 55.04, allocatable: *node, domains: *zones}
- {name: h200, cost: 63.3, allocatable: *node, domains: *zones}
nodes: [{offering: "", launch: 20s, register: 280s}]
clusters: [{id: stock, pods: {bind: 200ms}}, {id: drover, scheduler: drover, pods: {bind: 200ms}}]
events:
- {cluster: stock, create: &train {name: train, kind: Job, duration: 10h, replicas: 16,
    template: {metadata: {labels: {app: train}}, spec: {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {cluster: drover, create: *train}
- {at: 301200ms, cluster: stock, stallScheduler: 31s}
- {at: 301200ms, cluster: drover, stallScheduler: 31s}
