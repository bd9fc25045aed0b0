# A trickle of Jobs runs on a large node, and the small offering has no stock. Closing the node would only launch a second large one.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: launches == 1
seed: 1
until: 70m
offerings:
- {name: m-64, cost: 2.7648, allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: [{name: a, stock: 0}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
events:
- {at: 0s, cluster: a, create: {name: peak, kind: Job, replicas: 60, duration: 20m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: a, create: {name: build-10, kind: Job, replicas: 1, duration: 15m, template: &build {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 16m, cluster: a, create: {name: build-16, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 22m, cluster: a, create: {name: build-22, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 28m, cluster: a, create: {name: build-28, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 34m, cluster: a, create: {name: build-34, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 40m, cluster: a, create: {name: build-40, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 46m, cluster: a, create: {name: build-46, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 52m, cluster: a, create: {name: build-52, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 58m, cluster: a, create: {name: build-58, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 64m, cluster: a, create: {name: build-64, kind: Job, replicas: 1, duration: 15m, template: *build}}
