# Some pods are bound at once, and so never get a CapacityRequest. They count as demand, so their nodes are no surplus.
# expect: pending == 0
# expect: launches == 7
# expect: reclaims == 0
seed: 1
until: 1h
offerings:
- {name: cpu-16, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 16, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 3m, cluster: c, scale: {name: web, replicas: 81}}
- {at: 6m, cluster: c, scale: {name: web, replicas: 96}}
- {at: 9m, cluster: c, scale: {name: web, replicas: 100}}
