# Static nodes in three zones become empty. Pods with an anti-affinity or a spread move there, and all machines go.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodes == 0
seed: 1
until: 4h
offerings:
- {name: m-2, cost: 0.0864, allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}, domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: *zones}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: *zones}
- {name: m-16, cost: 0.6912, allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}, domains: *zones}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: apart
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
- id: zones
  scheduler: drover
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
- id: soft
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
- id: hosts
  scheduler: drover
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
events:
- {at: 0s, cluster: apart, create: {name: blue, replicas: 3, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 7500m}}}]}}}}
- {at: 10m, cluster: apart, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: apart, delete: {name: blue}}
- {at: 0s, cluster: zones, create: {name: blue, replicas: 3, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 7500m}}}]}}}}
- {at: 10m, cluster: zones, create: {name: web, replicas: 9, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}], containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: zones, delete: {name: blue}}
- {at: 0s, cluster: soft, create: {name: blue, replicas: 3, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 7500m}}}]}}}}
- {at: 10m, cluster: soft, create: {name: web, replicas: 9, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}], containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: soft, delete: {name: blue}}
- {at: 0s, cluster: hosts, create: {name: blue, replicas: 3, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: 7500m}}}]}}}}
- {at: 10m, cluster: hosts, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}], containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: hosts, delete: {name: blue}}
