# Half of the messages are lost, and the others overtake each other, while a service grows and shrinks.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: nodes == 2
# expect: excessEvictions == 0
# expect: timeToBound.max >= 65
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, fault: {kind: messagesLost, for: 40m, percent: 50}}
- {at: 0s, cluster: c, fault: {kind: messagesLate, for: 40m, delay: 30s}}
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 20m, cluster: c, scale: {name: web, replicas: 4}}
