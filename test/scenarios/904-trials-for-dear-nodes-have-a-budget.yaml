# The cheapest offering rejects 16 pods that need a node each. Room for all of them in each further pool would cost thousands an hour.
# expect: pending == 0
# expect: launches <= 40
# expect: timeToBound.max <= 360
until: 1h
offerings:
- {name: a100, cost: 32.77, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: a100-80, cost: 40.96, allocatable: *node, domains: *zones}
- {name: h100, cost: 55.04, allocatable: *node, domains: *zones}
- {name: h200, cost: 63.3, allocatable: *node, domains: *zones}
nodes: [{offering: "", launch: 20s, register: 80s}, {offering: a100, launch: 20s, register: 80s, rejects: {app: train}}]
clusters: [{id: c}]
events:
- {cluster: c, create: {name: train, replicas: 16, template: {metadata: {labels: {app: train}}, spec: {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
