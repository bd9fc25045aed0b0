# A Deployment without replicas selects the static nodes, which are empty after an hour. Four machines then run one small pod each.
# These pods fit on the reserved nodes, so none is evicted. Right: they share one machine.
# expect: pending == 0
# known fault: nodes <= 1
until: 6h
offerings: [{name: m, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.1, domains: [{name: a, stock: 100}]}]
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: c
  scheduler: drover
  staticNodes: [{count: 2, allocatable: {cpu: "4", memory: 16Gi}, labels: {role: system}}]
events:
- {cluster: c, create: {name: idle, namespace: tenant, replicas: 0, template: {spec: {nodeSelector: {role: system}, containers: [{name: c, resources: {requests: {cpu: 10m}}}]}}}}
- {at: 5m, cluster: c, create: {name: fill, kind: Job, duration: 1h, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 11m, cluster: c, create: {name: job1, kind: Job, duration: 1h, template: &job {spec: {containers: [{name: c, resources: {requests: {cpu: 3600m}}}]}}}}
- {at: 11m, cluster: c, create: {name: web1, template: &web {spec: {containers: [{name: c, resources: {requests: {cpu: 300m}}}]}}}}
- {at: 12m, cluster: c, create: {name: job2, kind: Job, duration: 1h, template: *job}}
- {at: 12m, cluster: c, create: {name: web2, template: *web}}
- {at: 13m, cluster: c, create: {name: job3, kind: Job, duration: 1h, template: *job}}
- {at: 13m, cluster: c, create: {name: web3, template: *web}}
- {at: 14m, cluster: c, create: {name: job4, kind: Job, duration: 1h, template: *job}}
- {at: 14m, cluster: c, create: {name: web4, template: *web}}
