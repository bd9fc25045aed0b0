# Nothing is launched that cannot be stored. The pods get their nodes afterwards.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: launches == 3
# expect: timeToBound.p50 >= 600
# expect: timeToBound.max <= 670
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, fault: {kind: stateUnwritable, for: 10m}}
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
