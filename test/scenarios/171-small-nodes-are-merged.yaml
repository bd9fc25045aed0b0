# 14 pods of one core come one by one; one large node would cost 43% less than their 14 small ones.
# expect: pending == 0
# expect: costPerHour <= 0.8
seed: 1
until: 24h
offerings:
- {name: c2, cost: 0.085, allocatable: {cpu: 1930m, memory: 3188Mi, pods: '29'}, domains: &id001 [{name: a, stock: 100}, {name: b, stock: 100},
    {name: c, stock: 100}]}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, domains: *id001}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, resources: {
              requests: {cpu: '1', memory: 1Gi}}}]}}}}
- {at: 5m, cluster: prod, scale: {name: web, replicas: 2}}
- {at: 10m, cluster: prod, scale: {name: web, replicas: 3}}
- {at: 15m, cluster: prod, scale: {name: web, replicas: 4}}
- {at: 20m, cluster: prod, scale: {name: web, replicas: 5}}
- {at: 25m, cluster: prod, scale: {name: web, replicas: 6}}
- {at: 30m, cluster: prod, scale: {name: web, replicas: 7}}
- {at: 35m, cluster: prod, scale: {name: web, replicas: 8}}
- {at: 40m, cluster: prod, scale: {name: web, replicas: 9}}
- {at: 45m, cluster: prod, scale: {name: web, replicas: 10}}
- {at: 50m, cluster: prod, scale: {name: web, replicas: 11}}
- {at: 55m, cluster: prod, scale: {name: web, replicas: 12}}
- {at: 60m, cluster: prod, scale: {name: web, replicas: 13}}
- {at: 65m, cluster: prod, scale: {name: web, replicas: 14}}
