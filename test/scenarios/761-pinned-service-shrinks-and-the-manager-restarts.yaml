# A service that can run only on a static node shrinks, and the manager restarts. The service can still grow again.
# expect: pending == 0
# expect: evictions == 0
seed: 1
until: 5h
offerings:
- {name: m-8, cost: 0.35, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: drover
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: stock
  scheduler: stock
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
events:
- {at: 0s, cluster: drover, create: {name: ingress, replicas: 7, template: {metadata: {labels: {app: ingress}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 5m, cluster: drover, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1500m'}}}]}}}}
- {at: 20m, cluster: drover, scale: {name: ingress, replicas: 1}}
- {at: 20m30s, cluster: drover, fault: {kind: managerDown, for: 1m}}
- {at: 3h, cluster: drover, scale: {name: ingress, replicas: 7}}
- {at: 0s, cluster: stock, create: {name: ingress, replicas: 7, template: {metadata: {labels: {app: ingress}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 5m, cluster: stock, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1500m'}}}]}}}}
- {at: 20m, cluster: stock, scale: {name: ingress, replicas: 1}}
- {at: 20m30s, cluster: stock, fault: {kind: managerDown, for: 1m}}
- {at: 3h, cluster: stock, scale: {name: ingress, replicas: 7}}
