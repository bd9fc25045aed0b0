# A long Job keeps the large node. The node opens when that Job has run far longer than those of the peak, so the next Jobs need no further
# node. The bill is that of the large node alone.
# expect: pending == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: launches == 1
# expect: costTotal <= 11.06
seed: 1
until: 4h
offerings:
- {name: m-64, cost: 2.7648, allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}, domains: [{name: a, stock: 100}]}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
events:
- {at: 0s, cluster: a, create: {name: peak, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 5m, cluster: a, create: {name: long, kind: Job, replicas: 1, duration: 5h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: a, create: {name: next-30, kind: Job, replicas: 3, duration: 55m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '7'}}}]}}}}
- {at: 90m, cluster: a, create: {name: next-90, kind: Job, replicas: 3, duration: 55m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '7'}}}]}}}}
- {at: 150m, cluster: a, create: {name: next-150, kind: Job, replicas: 3, duration: 55m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '7'}}}]}}}}
- {at: 210m, cluster: a, create: {name: next-210, kind: Job, replicas: 3, duration: 55m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '7'}}}]}}}}
