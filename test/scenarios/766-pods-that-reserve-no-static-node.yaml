# A saving uses the static nodes although they have pods that select nodes: those of a DaemonSet, pods that an offering could run too,
# and pods with a system priority, which can preempt.
# expect: pending == 0
# expect: nodes == 0
seed: 1
until: 5h
offerings:
- {name: m-8, cost: 0.35, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: daemons
  scheduler: stock
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- id: zonal
  scheduler: drover
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {topology.kubernetes.io/zone: a}}]
- id: system
  scheduler: stock
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
events:
- {at: 1m, cluster: daemons, create: {name: old, replicas: 14, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: daemons, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: daemons, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: daemons, delete: {name: old}}
- {at: 0s, cluster: zonal, create: {name: db, replicas: 2, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: zonal, create: {name: old, replicas: 14, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: zonal, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: zonal, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: zonal, delete: {name: old}}
- {at: 0s, cluster: system, create: {name: dns, replicas: 2, template: {metadata: {labels: {app: dns}}, spec: {nodeSelector: {pool: licensed}, priorityClassName: system-cluster-critical, priority: 2000000000, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: system, create: {name: old, replicas: 14, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: system, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: system, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: system, delete: {name: old}}
