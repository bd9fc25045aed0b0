# In each cluster a static node becomes nearly empty, but a rule keeps all or most of the seven pods off it. Nothing is drained or launched.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: launches == 5
# expect: nodes == 5
# expect: evictions == 0
seed: 1
until: 2h
offerings:
- {name: m-2, cost: 0.0864, allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}, domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: *zones}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: *zones}
- {name: m-16, cost: 0.6912, allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}, domains: *zones}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: taint
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}, taints: [{key: team, effect: NoSchedule}]}
- id: pod-limit
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '3'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
- id: affinity
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
- id: repelled
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
- id: repelling
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
events:
- {at: 0s, cluster: taint, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 0s, cluster: taint, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 10m, cluster: taint, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1090m}}}]}}}}
- {at: 30m, cluster: taint, delete: {name: blue}}
- {at: 0s, cluster: pod-limit, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 0s, cluster: pod-limit, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 10m, cluster: pod-limit, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1090m}}}]}}}}
- {at: 30m, cluster: pod-limit, delete: {name: blue}}
- {at: 0s, cluster: affinity, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 0s, cluster: affinity, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 10m, cluster: affinity, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: static, operator: DoesNotExist}]}]}}}, containers: [{name: c, resources: {requests: {cpu: 1090m}}}]}}}}
- {at: 30m, cluster: affinity, delete: {name: blue}}
- {at: 0s, cluster: repelled, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 0s, cluster: repelled, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {static: 'true'}, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}, containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 10m, cluster: repelled, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1090m}}}]}}}}
- {at: 30m, cluster: repelled, delete: {name: blue}}
- {at: 0s, cluster: repelling, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 0s, cluster: repelling, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 10m, cluster: repelling, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}, containers: [{name: c, resources: {requests: {cpu: 1090m}}}]}}}}
- {at: 30m, cluster: repelling, delete: {name: blue}}
