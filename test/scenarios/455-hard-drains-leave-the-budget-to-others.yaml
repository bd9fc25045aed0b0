# Six large nodes are nearly empty, and the default budget is one node. Two whose pods are hard to move do not delay the other four.
# expect: pending == 0
# expect: offerings.m-16 <= 2
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 2h30m
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: '110'}, cost: 0.096, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi, pods: '110'}, cost: 0.192, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-16, allocatable: {cpu: 15900m, memory: 57600Mi, pods: '110'}, cost: 0.768, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: import, replicas: 6, duration: 1h, kind: Job, template: {metadata: {labels: {app: import}}, spec: {containers: [{name: c, resources: {requests: {cpu: 12000m, memory: 24576Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: import}}}]}}}}
- {at: 5m, cluster: prod, create: {name: app, replicas: 2, template: {metadata: {labels: {app: app}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: app}}}}]}}}}}}
- {at: 10m, cluster: prod, create: {name: plain, replicas: 12, template: {metadata: {labels: {app: plain}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
