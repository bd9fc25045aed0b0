# Two pods would fit on two new nodes of their exact sizes. But kube-scheduler prefers the emptier node, so it would put the small
# pod where the large one has to go. They move to one node with room for both.
# expect: launches == 2
# expect: evictions == 2
# expect: costPerHour <= 1.6
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: cpu-32, allocatable: {cpu: "32", memory: 64Gi}, cost: 3.2, domains: [{name: a, stock: 9}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 1.6, domains: [{name: a, stock: 9}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 9}]}
- {name: cpu-2, allocatable: {cpu: "2", memory: 64Gi}, cost: 0.2, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "20"}}}]}}}}
- {at: 5m, cluster: c, create: {name: a-small, replicas: 1, template: {metadata: {labels: {app: a-small}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 5m, cluster: c, create: {name: b-large, replicas: 1, template: {metadata: {labels: {app: b-large}}, spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 10m, cluster: c, delete: {name: batch}}
