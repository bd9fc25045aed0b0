# A static node gets room for the pod of one of three machines. Only one is drained.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodes == 4
# expect: launches == 6
# expect: evictions == 2
seed: 1
until: 2h
offerings:
- {name: m-2, cost: 0.0864, allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}, domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: *zones}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: *zones}
- {name: m-16, cost: 0.6912, allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}, domains: *zones}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: kube
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
- id: drover
  scheduler: drover
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '16', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
events:
- {at: 0s, cluster: kube, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 10m, cluster: kube, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '12'}}}]}}}}
- {at: 30m, cluster: kube, delete: {name: blue}}
- {at: 0s, cluster: drover, create: {name: blue, replicas: 1, template: {metadata: {labels: {app: blue}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: '15'}}}]}}}}
- {at: 10m, cluster: drover, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '12'}}}]}}}}
- {at: 30m, cluster: drover, delete: {name: blue}}
