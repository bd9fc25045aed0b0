# The state is lost while the provider does not list its machines. Nothing is launched until it does.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: launches == 3
# expect: evictions == 0
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 9m, fault: {kind: providerFails, for: 6m}}
- {at: 10m, fault: {kind: stateLost}}
