# source: aws/karpenter-provider-aws#4266
# Three static nodes run a release. The next release gets a node of 16 cores, and the first one is deleted. The pods move to the static
# nodes in one drain, and their node goes.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodes == 0
# expect: launches == 2
# expect: evictions == 30
# expect: costTotal <= 0.6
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
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
- id: drover
  scheduler: drover
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
  staticNodes:
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: a}}
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: b}}
  - {count: 1, allocatable: {cpu: '7910m', pods: '58'}, labels: {static: 'true', topology.kubernetes.io/zone: c}}
events:
- {at: 0s, cluster: kube, create: {name: blue, replicas: 18, template: {metadata: {labels: {app: blue}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: kube, create: {name: green, replicas: 18, template: {metadata: {labels: {app: green}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 50m, cluster: kube, delete: {name: blue}}
- {at: 0s, cluster: drover, create: {name: blue, replicas: 18, template: {metadata: {labels: {app: blue}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: drover, create: {name: green, replicas: 18, template: {metadata: {labels: {app: green}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 50m, cluster: drover, delete: {name: blue}}
