# Two half empty nodes are about to be merged when a job ends on a third. kube-scheduler would move the evicted pod to that node, and
# it would be evicted again. So the empty node goes first.
# expect: launches == 3
# expect: evictions == 1
# expect: nodes == 1
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: cpu-8, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 9}, {name: b, stock: 9}, {name: c, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: one, replicas: 1, template: {metadata: {labels: {app: one}}, spec: {containers: [{name: c, resources: {requests: {cpu: "5"}}}]}}}}
- {at: 2m, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 4m, cluster: c, create: {name: two, replicas: 1, template: {metadata: {labels: {app: two}}, spec: {containers: [{name: c, resources: {requests: {cpu: "5"}}}]}}}}
- {at: 6m, cluster: c, create: {name: api, replicas: 1, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 8m, cluster: c, create: {name: job, replicas: 1, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 15m, cluster: c, delete: {name: one}}
- {at: 15m, cluster: c, delete: {name: two}}
- {at: 15m50s, cluster: c, delete: {name: job}}
policy: {collapseHold: 1s}
