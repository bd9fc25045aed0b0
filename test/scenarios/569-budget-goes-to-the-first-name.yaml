# Five nodes can be exchanged for cheaper ones, and the default budget is one node. Four short drains that save 11.90 an hour come before a
# drain of 105 minutes that saves 1.15, although its offering is the first by name.
# expect: pending == 0
# expect: costTotal <= 27
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 5h
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}], labels: {pool: std}}
- {name: m-32, allocatable: {cpu: 31900m, memory: 115200Mi, pods: '110'}, cost: 1.536, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}], labels: {pool: std}}
- {name: x-64, allocatable: {cpu: 63900m, memory: 230400Mi, pods: '110'}, cost: 3.072, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}], labels: {pool: big}}
- {name: x-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: '110'}, cost: 0.096, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}], labels: {pool: big}}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 5m, stop: 30s}
events:
- {at: 0s, cluster: prod, create: {name: load, replicas: 1, duration: 1h, kind: Job, template: {metadata: {labels: {app: load}}, spec: {containers: [{name: c, resources: {requests: {cpu: 20000m, memory: 40960Mi}}}], nodeSelector: {pool: std}}}}}
- {at: 0s, cluster: prod, create: {name: shard, replicas: 20, podManagementPolicy: Parallel, kind: StatefulSet, template: {metadata: {labels: {app: shard}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 614Mi}}}], nodeSelector: {pool: std}}}}}
- {at: 0s, cluster: prod, create: {name: train, replicas: 4, duration: 1h, kind: Job, template: {metadata: {labels: {app: train}}, spec: {containers: [{name: c, resources: {requests: {cpu: 60000m, memory: 122880Mi}}}], nodeSelector: {pool: big}}}}}
- {at: 10m, cluster: prod, create: {name: api, replicas: 4, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}]}}, nodeSelector: {pool: big}}}}}
