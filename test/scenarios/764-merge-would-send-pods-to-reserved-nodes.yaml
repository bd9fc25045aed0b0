# Two machines are half empty, and one could hold all of their pods. The scheduler might put the evicted pods on the static nodes instead,
# which a service needs later. So the merge waits until the service has filled them.
# expect: pending == 0
# expect: nodes == 2
seed: 1
until: 5h
offerings:
- {name: m-8, cost: 0.35, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: drover
  scheduler: drover
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: stock
  scheduler: stock
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
events:
- {at: 0s, cluster: drover, create: {name: solver, replicas: 2, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: drover, create: {name: old, replicas: 14, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: drover, create: {name: a, replicas: 4, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: drover, create: {name: gap, replicas: 4, template: {metadata: {labels: {app: gap}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 15m, cluster: drover, create: {name: b, replicas: 4, template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 20m, cluster: drover, delete: {name: old}}
- {at: 20m, cluster: drover, delete: {name: gap}}
- {at: 3h, cluster: drover, scale: {name: solver, replicas: 16}}
- {at: 0s, cluster: stock, create: {name: solver, replicas: 2, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: stock, create: {name: old, replicas: 14, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: stock, create: {name: a, replicas: 4, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: stock, create: {name: gap, replicas: 4, template: {metadata: {labels: {app: gap}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 15m, cluster: stock, create: {name: b, replicas: 4, template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 20m, cluster: stock, delete: {name: old}}
- {at: 20m, cluster: stock, delete: {name: gap}}
- {at: 3h, cluster: stock, scale: {name: solver, replicas: 16}}
