# A service can run only on a static node because of its affinity, a host name, a node name, its size, a resource or a volume.
# In each cluster it can grow later.
# expect: pending == 0
# expect: evictions == 0
seed: 1
until: 5h
offerings:
- {name: m-8, cost: 0.35, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: affinity
  scheduler: stock
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: host
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: name
  scheduler: stock
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
- id: size
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 256Gi}, labels: {pool: licensed}}]
- id: resource
  scheduler: stock
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi, example.com/dongle: '8'}, labels: {pool: licensed}}]
- id: volume
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: '8', memory: 32Gi}, labels: {pool: licensed}}]
  objects:
  - {apiVersion: v1, kind: PersistentVolume, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, local: {path: /data}, claimRef: {namespace: default, name: data},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [static-1-1]}]}]}}}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {accessModes: [ReadWriteOnce], volumeName: data}, status: {phase: Bound}}
events:
- {at: 0s, cluster: affinity, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: Exists}]}]}}}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: affinity, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: affinity, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: affinity, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: affinity, delete: {name: old}}
- {at: 3h, cluster: affinity, scale: {name: solver, replicas: 6}}
- {at: 0s, cluster: host, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {nodeSelector: {kubernetes.io/hostname: static-1-1}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: host, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: host, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: host, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: host, delete: {name: old}}
- {at: 3h, cluster: host, scale: {name: solver, replicas: 6}}
- {at: 0s, cluster: name, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [static-1-1]}]}]}}}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: name, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: name, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: name, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: name, delete: {name: old}}
- {at: 3h, cluster: name, scale: {name: solver, replicas: 6}}
- {at: 0s, cluster: size, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1', memory: 40Gi}}}]}}}}
- {at: 1m, cluster: size, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: size, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: size, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: size, delete: {name: old}}
- {at: 3h, cluster: size, scale: {name: solver, replicas: 6}}
- {at: 0s, cluster: resource, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}, limits: {example.com/dongle: '1'}}}]}}}}
- {at: 1m, cluster: resource, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: resource, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: resource, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: resource, delete: {name: old}}
- {at: 3h, cluster: resource, scale: {name: solver, replicas: 6}}
- {at: 0s, cluster: volume, create: {name: solver, replicas: 1, template: {metadata: {labels: {app: solver}}, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}], containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 1m, cluster: volume, create: {name: old, replicas: 7, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: volume, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 18m, cluster: volume, fault: {kind: managerDown, for: 1m}}
- {at: 20m, cluster: volume, delete: {name: old}}
- {at: 3h, cluster: volume, scale: {name: solver, replicas: 6}}
