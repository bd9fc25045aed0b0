# After a Job of an hour, short peaks come every half hour, beside a long Job. The large node is closed once, and stays open after the next
# peak has needed it.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: launches == 2
seed: 1
until: 3h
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
- {at: 0s, cluster: a, create: {name: peak-0, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 2m, cluster: a, create: {name: first, kind: Job, replicas: 1, duration: 1h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 55m, cluster: a, create: {name: long, kind: Job, replicas: 1, duration: 5h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 90m, cluster: a, create: {name: peak-90, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 120m, cluster: a, create: {name: peak-120, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 150m, cluster: a, create: {name: peak-150, kind: Job, replicas: 60, duration: 10m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
