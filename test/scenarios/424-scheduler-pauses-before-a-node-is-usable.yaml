# The scheduler has tried the pod while the node still had its startup taint, and then pauses. That starts no trial.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: launches == 1
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s, usable: 10s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 65s, cluster: c, stallScheduler: 15m}
