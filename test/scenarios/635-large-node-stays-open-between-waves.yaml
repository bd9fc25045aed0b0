# Waves of Jobs come every 20 minutes, beside a trickle. Closing the large node in each gap would cost a launch for each wave.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: launches <= 2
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
- {at: 0s, cluster: a, create: {name: wave-0, kind: Job, replicas: 60, duration: 10m, template: &job {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 5m, cluster: a, create: {name: single-5, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 15m, cluster: a, create: {name: single-15, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 20m, cluster: a, create: {name: wave-20, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 25m, cluster: a, create: {name: single-25, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 35m, cluster: a, create: {name: single-35, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 40m, cluster: a, create: {name: wave-40, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 45m, cluster: a, create: {name: single-45, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 55m, cluster: a, create: {name: single-55, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 60m, cluster: a, create: {name: wave-60, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 65m, cluster: a, create: {name: single-65, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 75m, cluster: a, create: {name: single-75, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 80m, cluster: a, create: {name: wave-80, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 85m, cluster: a, create: {name: single-85, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 95m, cluster: a, create: {name: single-95, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 100m, cluster: a, create: {name: wave-100, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 105m, cluster: a, create: {name: single-105, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 115m, cluster: a, create: {name: single-115, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 120m, cluster: a, create: {name: wave-120, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 125m, cluster: a, create: {name: single-125, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 135m, cluster: a, create: {name: single-135, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 140m, cluster: a, create: {name: wave-140, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 145m, cluster: a, create: {name: single-145, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 155m, cluster: a, create: {name: single-155, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 160m, cluster: a, create: {name: wave-160, kind: Job, replicas: 60, duration: 10m, template: *job}}
- {at: 165m, cluster: a, create: {name: single-165, kind: Job, replicas: 1, duration: 15m, template: *job}}
- {at: 175m, cluster: a, create: {name: single-175, kind: Job, replicas: 1, duration: 15m, template: *job}}
