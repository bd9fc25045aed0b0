# The scheduler mixes three sizes of pods in another way than the plan. Launches and reclaims stop.
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 50m
offerings:
- {name: cpu-16, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: small, replicas: 40, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 0s, cluster: c, create: {name: medium, replicas: 20, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '3'}}}]}}}}
- {at: 0s, cluster: c, create: {name: large, replicas: 11, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '7'}}}]}}}}
