# A service falls to 40% of its node, and then varies by one pod. A node of half the price replaces it, although the demand keeps returning.
# expect: pending == 0
# expect: costPerHour <= 0.64
until: 6h
offerings:
- {name: large, cost: 1.28, allocatable: {cpu: 32000m, memory: 128Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
- {name: medium, cost: 0.64, allocatable: {cpu: 16000m, memory: 64Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
clusters: [{id: a, scheduler: drover}]
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 60, template: {spec: {containers: [{name: main, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 5m, cluster: a, scale: {name: web, replicas: 59}}
- {at: 10m, cluster: a, scale: {name: web, replicas: 60}}
- {at: 20m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 40m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 60m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 80m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 100m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 120m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 140m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 160m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 180m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 200m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 220m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 240m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 260m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 280m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 300m, cluster: a, scale: {name: web, replicas: 24}}
- {at: 320m, cluster: a, scale: {name: web, replicas: 25}}
- {at: 340m, cluster: a, scale: {name: web, replicas: 24}}
