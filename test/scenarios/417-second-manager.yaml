# A second manager with the same cluster ID runs for ten seconds. The first one is served again.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: timeToBound.max <= 65
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 5m, cluster: c, fault: {kind: secondManager, for: 10s}}
- {at: 6m, cluster: c, scale: {name: web, replicas: 12}}
