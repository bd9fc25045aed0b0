# A Job of 20 hours ends, and the large node is closed. The next Job gets a small node. After a day the large node opens, and stays open, so
# the last Job needs no launch.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: launches == 2
seed: 1
until: 46h
offerings:
- {name: m-64, cost: 2.7648, allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
events:
- {at: 0s, cluster: a, create: {name: peak, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 2m, cluster: a, create: {name: first, kind: Job, replicas: 1, duration: 20h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 19h, cluster: a, create: {name: second, kind: Job, replicas: 1, duration: 29h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 21h, cluster: a, create: {name: while-closed, kind: Job, replicas: 1, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 45h, cluster: a, create: {name: last, kind: Job, replicas: 1, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
