# A closed node has six free cores. The provider refuses all calls for two hours.
# expect: pending == 0
# expect: timeToBound.max <= 150
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 28h
policy: {replacement: {expireAfter: 24h}}
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: db, kind: Job, duration: 100h, replicas: 1, template: {metadata: {labels: {app: db}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}]}}}}
- {at: 25h, fault: {kind: providerFails, for: 2h}}
- {at: 25h10m, cluster: prod, scale: {name: web, replicas: 8}}
