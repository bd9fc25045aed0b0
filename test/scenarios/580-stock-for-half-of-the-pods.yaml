# The stock is enough for half of the pods. Their nodes are launched at once, and then nothing more is tried.
# expect: pending == 32
# expect: launches == 32
# expect: failedLaunches == 0
# expect: reclaims == 0
# expect: timeToBound.max <= 35
seed: 1
until: 1h
offerings:
- {name: gpu, allocatable: {cpu: '16'}, cost: 30, domains: [{name: a, stock: 32}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: train, replicas: 64, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
