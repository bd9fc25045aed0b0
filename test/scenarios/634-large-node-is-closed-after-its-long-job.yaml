# A trickle of Jobs runs on a large node, beside a long Job. The node is closed as soon as the long Job has ended, and runs empty.
# expect: pending == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: costPerHour <= 0.2
# expect: costTotal <= 7
seed: 1
until: 210m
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
- {at: 5m, cluster: a, create: {name: long, kind: Job, replicas: 1, duration: 2h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 30m, cluster: a, create: {name: next-30, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 50m, cluster: a, create: {name: next-50, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 70m, cluster: a, create: {name: next-70, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 90m, cluster: a, create: {name: next-90, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 110m, cluster: a, create: {name: next-110, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 130m, cluster: a, create: {name: next-130, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 150m, cluster: a, create: {name: next-150, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 170m, cluster: a, create: {name: next-170, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 190m, cluster: a, create: {name: next-190, kind: Job, replicas: 1, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
