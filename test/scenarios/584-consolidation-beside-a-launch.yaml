# Four nodes each lose their large pod, just when a new pod needs a whole node. It gets one, and the small pods move to two nodes.
# expect: pending == 0
# expect: peakNodes == 5
# expect: nodes == 3
# expect: excessEvictions == 0
seed: 1
until: 45m
offerings:
- {name: cpu-16, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '6'}}}]}}}}
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '10'}}}]}}}}
- {at: 5m, cluster: c, scale: {name: web, replicas: 2}}
- {at: 5m, cluster: c, scale: {name: batch, replicas: 2}}
- {at: 10m, cluster: c, scale: {name: web, replicas: 3}}
- {at: 10m, cluster: c, scale: {name: batch, replicas: 3}}
- {at: 15m, cluster: c, scale: {name: web, replicas: 4}}
- {at: 15m, cluster: c, scale: {name: batch, replicas: 4}}
- {at: 20m, cluster: c, delete: {name: batch}}
- {at: 20m, cluster: c, create: {name: whole, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
