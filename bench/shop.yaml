# The scenario of the report in docs/estimate.md: two services follow a day's load, and a Job runs in the afternoon.
until: 12h
offerings:
- {name: small, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.19, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}
- {name: large, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.77, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: shop, scheduler: drover}]
events:
- cluster: shop
  create:
    name: web
    replicas: 20
    template: {spec: {containers: [{name: web, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}
- cluster: shop
  create:
    name: search
    replicas: 6
    template: {spec: {containers: [{name: search, resources: {requests: {cpu: "3", memory: 12Gi}}}]}}
- {at: 1h, cluster: shop, scale: {name: web, replicas: 50}}
- {at: 2h, cluster: shop, scale: {name: web, replicas: 90}}
- {at: 3h, cluster: shop, scale: {name: search, replicas: 15}}
- {at: 4h30m, cluster: shop, scale: {name: web, replicas: 60}}
- at: 6h
  cluster: shop
  create:
    name: report
    kind: Job
    replicas: 12
    duration: 90m
    template: {spec: {containers: [{name: report, resources: {requests: {cpu: "5", memory: 16Gi}}}]}}
- {at: 8h30m, cluster: shop, scale: {name: search, replicas: 6}}
- {at: 10h, cluster: shop, scale: {name: web, replicas: 20}}
