# A node expires in a zone without stock, and its pod has a soft zone spread. Its drain would be refused, so nothing is launched for it.
# expect: pending == 0
# expect: launches == 5
# expect: excessEvictions == 0
seed: 1
until: 47h
policy: {replacement: {expireAfter: 24h}}
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: '110'}, cost: 0.096, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 2h, offering: m-2, stock: {a: 0}}
