# Pods start in three minutes and leave one at a time, so the drain of the expired node takes 150 minutes. Each pod moves once.
# expect: pending == 0
# expect: evictions <= 55
# expect: oldestNodeSeconds <= 86400
seed: 1
until: 47h
policy:
  replacement: {expireAfter: 24h}
offerings:
- name: m6a-4xlarge
  allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}
  cost: 0.6912
  domains:
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 3m, stop: 10s}
  objects:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec:
      maxUnavailable: 1
      selector:
        matchLabels: {app: web}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 50, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 1024Mi}}}]}}}}
