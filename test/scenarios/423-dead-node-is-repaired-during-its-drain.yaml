# The pods of a dead node never stop, so its drain as surplus never ends. It is terminated after unreadyAfter.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: nodes == 3
# expect: launches == 4
# expect: timeToBound.max <= 65
until: 21m
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 10m, cluster: c, fault: {kind: nodesNotReady, count: 1}}
