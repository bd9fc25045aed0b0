# One of three machines never gets a Node. It stops counting at the registration deadline, and is replaced once.
# expect: pending == 0
# expect: launches == 4
# expect: nodes == 3
seed: 1
until: 1h
offerings:
- {name: cpu-16, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 2}, {name: b, stock: 0}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 1m, offering: cpu-16, stock: {b: 10}}
- {at: 2m, cluster: c, scale: {name: web, replicas: 3}}
- {at: 145s, fault: {kind: zoneDown, zone: b, for: 10s}}
