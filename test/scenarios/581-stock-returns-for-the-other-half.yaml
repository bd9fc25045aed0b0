# The stock is enough for half of the pods at first. When it grows, only the missing nodes are launched.
# expect: pending == 0
# expect: launches == 64
# expect: failedLaunches == 0
# expect: reclaims == 0
seed: 1
until: 50m
offerings:
- {name: gpu, allocatable: {cpu: '16'}, cost: 30, domains: [{name: a, stock: 32}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: train, replicas: 64, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 25m, offering: gpu, stock: {a: 132}}
