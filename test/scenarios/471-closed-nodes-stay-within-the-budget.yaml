# Ten nodes with a long Job each get a new template. One is closed, so only one of ten new pods needs another node.
# expect: pending == 0
# expect: nodes == 11
# expect: evictions == 0
until: 3h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: train, kind: Job, duration: 100h, replicas: 10, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2100m"}}}]}}}}
- {at: 1h, offering: m4, template: t2}
- {at: 2h, cluster: c, create: {name: web, replicas: 10, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1800m"}}}]}}}}
