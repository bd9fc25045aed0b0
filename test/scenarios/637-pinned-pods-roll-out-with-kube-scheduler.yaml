# A Deployment can run only on the static nodes. No consolidation takes the room that its next rollout needs.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
seed: 1
until: 3h
offerings:
- {name: m-2, cost: 0.0864, allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}, domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: *zones}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: *zones}
- {name: m-16, cost: 0.6912, allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}, domains: *zones}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  staticNodes:
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '8', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
events:
- {at: 0s, cluster: a, create: {name: ingress, replicas: 3, template: {metadata: {labels: {app: ingress}}, spec: {nodeSelector: {static: 'true'}, containers: [{name: c, resources: {requests: {cpu: '4'}}}]}}}}
- {at: 10s, cluster: a, create: {name: temporary, replicas: 3, template: {metadata: {labels: {app: temporary}}, spec: {containers: [{name: c, resources: {requests: {cpu: '4'}}}]}}}}
- {at: 1m, cluster: a, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: a, delete: {name: temporary}}
- {at: 150m, cluster: a, rollout: {name: ingress}}
