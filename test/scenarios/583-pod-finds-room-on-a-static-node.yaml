# Pods on static nodes are no demand. In one cluster, a further pod finds room there while its node starts. That node is removed.
# expect: pending == 0
# expect: clusters.steady.launches == 0
# expect: clusters.growing.launches == 1
# expect: nodes == 0
seed: 1
until: 24m
offerings:
- {name: cpu-16, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters:
- {id: steady, staticNodes: [{count: 10, allocatable: {cpu: '10'}}]}
- {id: growing, staticNodes: [{count: 10, allocatable: {cpu: '10'}}]}
events:
- {at: 0s, cluster: steady, create: {name: web, replicas: 100, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 0s, cluster: growing, create: {name: web, replicas: 99, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 0s, cluster: growing, create: {name: old, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 12m, cluster: growing, create: {name: new, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 12m15s, cluster: growing, delete: {name: old}}
