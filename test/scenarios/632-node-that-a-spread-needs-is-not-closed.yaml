# The only node of zone a is large, and has a Job and a replica with a soft spread. It stays open, so a rollout keeps both zones.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: concentratedWorkloads == 0
# expect: launches == 2
seed: 1
until: 80m
offerings:
- {name: m-64, cost: 2.7648, allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
events:
- {at: 0s, cluster: a, create: {name: peak, kind: Job, replicas: 55, duration: 45m, template: {spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 2m, cluster: a, create: {name: long, kind: Job, replicas: 1, duration: 5h, template: {spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 2m, cluster: a, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {nodeSelector: {topology.kubernetes.io/zone: b}, containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
- {at: 5m, cluster: a, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}], containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
- {at: 1h, cluster: a, rollout: {name: web}}
