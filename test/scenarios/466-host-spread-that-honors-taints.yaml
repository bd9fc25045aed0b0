# The scheduler does not count a drained node for these pods, so they can leave it.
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
- {at: 5m, cluster: prod, create: {name: web, replicas: 5, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 256Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, nodeTaintsPolicy: Honor, whenUnsatisfiable: DoNotSchedule, minDomains: 2}]}}}}
- {at: 1h, cluster: prod, delete: {name: fill}}
