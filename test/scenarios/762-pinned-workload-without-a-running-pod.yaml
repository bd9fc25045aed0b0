# Workloads that select the static nodes have no running pod while the manager restarts: a Deployment and a StatefulSet that are scaled
# to zero, a Deployment that has never had a pod, and a Job between two runs. All of them get their room later.
# expect: pending == 0
# expect: evictions == 0
seed: 1
until: 5h
offerings:
- {name: m-8, cost: 0.35, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: deployment
  scheduler: drover
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: statefulset
  scheduler: stock
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: new
  scheduler: stock
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: job
  scheduler: drover
  staticNodes: [{count: 2, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
events:
- {at: 0s, cluster: deployment, create: {name: solver, replicas: 2, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30s, cluster: deployment, scale: {name: solver, replicas: 0}}
- {at: 1m, cluster: deployment, create: {name: old, replicas: 16, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: deployment, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: deployment, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: deployment, delete: {name: old}}
- {at: 3h, cluster: deployment, scale: {name: solver, replicas: 10}}
- {at: 0s, cluster: statefulset, create: {name: solver, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30s, cluster: statefulset, scale: {name: solver, replicas: 0}}
- {at: 1m, cluster: statefulset, create: {name: old, replicas: 16, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: statefulset, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: statefulset, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: statefulset, delete: {name: old}}
- {at: 3h, cluster: statefulset, scale: {name: solver, replicas: 10}}
- {at: 0s, cluster: new, create: {name: solver, replicas: 0, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: new, create: {name: old, replicas: 16, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: new, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: new, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: new, delete: {name: old}}
- {at: 3h, cluster: new, scale: {name: solver, replicas: 10}}
- {at: 0s, cluster: job, create: {name: first, kind: Job, duration: 30s, replicas: 1, template: {metadata: {labels: {app: first}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: job, create: {name: old, replicas: 16, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: job, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: job, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: job, delete: {name: old}}
- {at: 3h, cluster: job, create: {name: second, kind: Job, duration: 10h, replicas: 10, template: {metadata: {labels: {app: second}}, spec: {nodeSelector: {pool: licensed}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
