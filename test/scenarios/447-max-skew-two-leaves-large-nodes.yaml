# Three pods with a soft zone spread and maxSkew 2 are left on three large nodes. Each moves to a small node in its zone.
# expect: pending == 0
# expect: launches <= 8
# expect: costPerHour <= 0.3
# expect: len(zones) == 3
# expect: emptyNodes == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 12h
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: '110'}, cost: 0.096, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: m-16, allocatable: {cpu: 15900m, memory: 57600Mi, pods: '110'}, cost: 0.768, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: import, replicas: 3, duration: 1h, kind: Job, template: {metadata: {labels: {app: import}}, spec: {containers: [{name: c, resources: {requests: {cpu: 12000m, memory: 24576Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: import}}}]}}}}
- {at: 5m, cluster: prod, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}]}}}}
