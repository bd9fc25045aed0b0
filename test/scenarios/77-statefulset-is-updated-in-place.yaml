# The pods of a StatefulSet have a node each, and take a minute to stop. A rolling update neither reclaims nor launches a node.
# expect: launches == 3
# expect: reclaims == 0
# expect: pending == 0
seed: 1
until: 1h
offerings:
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 1s, register: 1s}]
clusters: [{id: c, scheduler: drover, pods: {stop: 1m}}]
events:
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "6"}}}]}}}}
- {at: 20m, cluster: c, rollout: {name: db}}
