# A service alternates between 30 and 25 replicas, every 20 minutes. Smaller nodes would suit only the 25 pods, and the next rise would need
# a launch again. So Drover seldom replaces a node: that would almost triple the evictions, and not lower the bill.
# expect: pending == 0
# expect: evictions <= 20
# expect: launches <= 15
# expect: costTotal <= 20.5
seed: 1
until: 6h
offerings:
- {name: m2, cost: 0.1, allocatable: {cpu: 1900m, memory: 8Gi}, domains: &zones [{name: a, stock: 99}]}
- {name: m4, cost: 0.2, allocatable: {cpu: 3900m, memory: 16Gi}, domains: *zones}
- {name: m8, cost: 0.4, allocatable: {cpu: 7900m, memory: 32Gi}, domains: *zones}
- {name: m16, cost: 0.8, allocatable: {cpu: 15900m, memory: 64Gi}, domains: *zones}
- {name: m32, cost: 1.6, allocatable: {cpu: 31900m, memory: 128Gi}, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {at: 0m, cluster: c, create: {name: web, replicas: 30, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 20m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 40m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 60m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 80m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 100m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 120m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 140m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 160m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 180m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 200m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 220m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 240m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 260m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 280m, cluster: c, scale: {name: web, replicas: 30}}
- {at: 300m, cluster: c, scale: {name: web, replicas: 25}}
- {at: 320m, cluster: c, scale: {name: web, replicas: 30}}
