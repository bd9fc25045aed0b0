# source: aws/karpenter-provider-aws#7299
# A peak of builds gets nodes of 64 cores. Then about four builds of one core run at a time. kube-scheduler would put each on the last large
# node, in spite of its soft taint. That node is closed, and runs empty.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: evictionsOfJobs == 0
# expect: timeToBound.max <= 61
# expect: costPerHour <= 0.4
# expect: costTotal <= 4.2
seed: 1
until: 90m
offerings:
- {name: m-2, cost: 0.0864, allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}, domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, cost: 0.1728, allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}, domains: *zones}
- {name: m-8, cost: 0.3456, allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}, domains: *zones}
- {name: m-16, cost: 0.6912, allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}, domains: *zones}
- {name: m-64, cost: 2.7648, allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}, domains: *zones}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}]
events:
- {at: 0s, cluster: a, create: {name: peak, kind: Job, replicas: 120, duration: 20m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 10m, cluster: a, create: {name: build-10, kind: Job, replicas: 1, duration: 15m, template: &build {spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}}}}
- {at: 14m, cluster: a, create: {name: build-14, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 18m, cluster: a, create: {name: build-18, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 22m, cluster: a, create: {name: build-22, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 26m, cluster: a, create: {name: build-26, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 30m, cluster: a, create: {name: build-30, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 34m, cluster: a, create: {name: build-34, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 38m, cluster: a, create: {name: build-38, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 42m, cluster: a, create: {name: build-42, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 46m, cluster: a, create: {name: build-46, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 50m, cluster: a, create: {name: build-50, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 54m, cluster: a, create: {name: build-54, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 58m, cluster: a, create: {name: build-58, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 62m, cluster: a, create: {name: build-62, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 66m, cluster: a, create: {name: build-66, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 70m, cluster: a, create: {name: build-70, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 74m, cluster: a, create: {name: build-74, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 78m, cluster: a, create: {name: build-78, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 82m, cluster: a, create: {name: build-82, kind: Job, replicas: 1, duration: 15m, template: *build}}
- {at: 86m, cluster: a, create: {name: build-86, kind: Job, replicas: 1, duration: 15m, template: *build}}
