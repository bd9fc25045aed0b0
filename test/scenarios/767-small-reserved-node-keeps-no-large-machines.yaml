# A small pod is pinned to a static node of 2 cores. A service shrinks from 32 cores to 6, and its pods would fit on that node.
# The 1.9 free cores there do not keep two machines of 16 cores.
# expect: pending == 0
# expect: costTotal <= 4
seed: 1
until: 6h
offerings:
- {name: m-4, cost: 0.2, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 50}]}
- {name: m-16, cost: 0.7, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 50}]}
clusters:
- id: c
  scheduler: stock
  pods: {start: 15s, stop: 10s}
  staticNodes: [{count: 1, allocatable: {cpu: '2', memory: 8Gi}, labels: {pool: edge}}]
events:
- {at: 0s, cluster: c, create: {name: ingress, replicas: 1, template: {spec: {nodeSelector: {pool: edge}, containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 1m, cluster: c, create: {name: boot, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 1900m}}}]}}}}
- {at: 10m, cluster: c, create: {name: web, replicas: 64, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
- {at: 30m, cluster: c, delete: {name: boot}}
- {at: 1h, cluster: c, scale: {name: web, replicas: 12}}
