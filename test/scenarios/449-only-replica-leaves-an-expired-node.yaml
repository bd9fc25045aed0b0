# A Deployment with one replica and minAvailable 1 leaves an expired node. Its successor starts first, so the budget allows the eviction.
# The later rollout brings the other service to a second node, which stays.
# expect: pending == 0
# expect: oldestNodeSeconds <= 90000
# expect: costPerHour <= 1.6
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 47h
policy: {replacement: {expireAfter: 24h}}
offerings:
- {name: m-16, allocatable: {cpu: 15900m, memory: 57600Mi, pods: '110'}, cost: 0.768, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects:
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: gateway}, spec: {selector: {matchLabels: {app: gateway}}, minAvailable: 1}}
events:
- {at: 0s, cluster: prod, create: {name: gateway, replicas: 1, template: {metadata: {labels: {app: gateway}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: web, replicas: 14, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 26h, cluster: prod, rollout: {name: web}}
