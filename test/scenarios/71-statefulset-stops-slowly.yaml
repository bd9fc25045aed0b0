# The pod of a StatefulSet moves to a cheaper node, and takes two minutes to stop. Its replacement exists only after that, and the
# new node has to wait for it. A second replica runs on a static node, as the only one would stay.
# expect: launches == 2
# expect: evictions == 1
# expect: costPerHour <= 0.8
# expect: timeToBound.p50 <= 1
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: cpu-32, allocatable: {cpu: "32", memory: 64Gi}, cost: 3.2, domains: [{name: a, stock: 9}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover, pods: {stop: 2m}, staticNodes: [{count: 1, allocatable: {cpu: "6", memory: 64Gi}}]}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "24"}}}]}}}}
- {at: 5m, cluster: c, create: {name: db, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "6"}}}]}}}}
- {at: 10m, cluster: c, delete: {name: batch}}
