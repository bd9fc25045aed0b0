# Five small pods with a hard spread over hosts leave two of four nodes after the other load has gone. A deleted node is no domain, so an
# evicted pod waits until its old Node is deleted.
# expect: pending == 0
# expect: nodes <= 2
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 12h
offerings:
- name: m6a-2xlarge
  allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
  domains:
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: fill, replicas: 4, template: {metadata: {labels: {app: fill}}, spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 128Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: fill}}}]}}}}}}
- {at: 5m, cluster: prod, create: {name: web, replicas: 5, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 256Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, minDomains: 2}]}}}}
- {at: 1h, cluster: prod, delete: {name: fill}}
