# A slow scheduler binds the web pods until 80 s, and rejects the cheapest node for the database. The search for another pool begins
# at most settleTime after the backlog is over.
# expect: pending == 0
# expect: timeToBound.max <= 135
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: [{name: a, stock: 100}]}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 15s, register: 5s}
- {offering: spot-8, launch: 15s, register: 5s, rejects: {app: database}}
clusters: [{id: east, pods: {bind: 3s}}]
events:
- {at: 0s, cluster: east, create: {name: web, replicas: 20, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: east, create: {name: database, template: {metadata: {labels: {app: database}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "8"}}}]}}}}
