# A Deployment has a required affinity to its own zone. When its node expires, the replacement is launched in that zone.
# expect: pending == 0
# expect: oldestNodeSeconds <= 46800
# expect: launches <= 10
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 23h
policy: {replacement: {expireAfter: 12h}}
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
- {at: 0s, cluster: prod, create: {name: dns, replicas: 3, template: {metadata: {labels: {app: dns}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 409Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: dns}}}]}}}}
- {at: 5m, cluster: prod, create: {name: app, replicas: 3, template: {metadata: {labels: {app: app}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: app}}}]}}}}}}
- {at: 10m, cluster: prod, create: {name: cache, replicas: 2, template: {metadata: {labels: {app: cache}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: cache}}}]}}}}}}
