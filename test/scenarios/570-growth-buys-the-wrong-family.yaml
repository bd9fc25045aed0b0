# A service grows pod by pod, with small dips. The cheapest node for one pod is full at three pods. General nodes hold seven, and are launched
# from the start.
# expect: pending == 0
# expect: costPerHour <= 8.0
# expect: evictions == 0
until: 3h
offerings:
- {name: compute, cost: 0.306, allocatable: {cpu: 7900m, memory: 14Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
- {name: general, cost: 0.346, allocatable: {cpu: 7900m, memory: 29Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
clusters: [{id: a, scheduler: drover}]
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 140, template: {spec: {containers: [{name: main, resources: {requests: {cpu: 1, memory: 4Gi}}}]}}}}
- {at: 1m, cluster: a, scale: {name: web, replicas: 139}}
- {at: 3m, cluster: a, scale: {name: web, replicas: 140}}
- {at: 5m, cluster: a, scale: {name: web, replicas: 141}}
- {at: 7m, cluster: a, scale: {name: web, replicas: 140}}
- {at: 10m, cluster: a, scale: {name: web, replicas: 142}}
- {at: 12m, cluster: a, scale: {name: web, replicas: 141}}
- {at: 15m, cluster: a, scale: {name: web, replicas: 143}}
- {at: 17m, cluster: a, scale: {name: web, replicas: 142}}
- {at: 20m, cluster: a, scale: {name: web, replicas: 144}}
- {at: 22m, cluster: a, scale: {name: web, replicas: 143}}
- {at: 25m, cluster: a, scale: {name: web, replicas: 145}}
- {at: 27m, cluster: a, scale: {name: web, replicas: 144}}
- {at: 30m, cluster: a, scale: {name: web, replicas: 146}}
- {at: 32m, cluster: a, scale: {name: web, replicas: 145}}
- {at: 35m, cluster: a, scale: {name: web, replicas: 147}}
- {at: 37m, cluster: a, scale: {name: web, replicas: 146}}
- {at: 40m, cluster: a, scale: {name: web, replicas: 148}}
- {at: 42m, cluster: a, scale: {name: web, replicas: 147}}
- {at: 45m, cluster: a, scale: {name: web, replicas: 149}}
- {at: 47m, cluster: a, scale: {name: web, replicas: 148}}
- {at: 50m, cluster: a, scale: {name: web, replicas: 150}}
- {at: 52m, cluster: a, scale: {name: web, replicas: 149}}
- {at: 55m, cluster: a, scale: {name: web, replicas: 151}}
- {at: 57m, cluster: a, scale: {name: web, replicas: 150}}
- {at: 60m, cluster: a, scale: {name: web, replicas: 152}}
- {at: 62m, cluster: a, scale: {name: web, replicas: 151}}
- {at: 65m, cluster: a, scale: {name: web, replicas: 153}}
- {at: 67m, cluster: a, scale: {name: web, replicas: 152}}
- {at: 70m, cluster: a, scale: {name: web, replicas: 154}}
- {at: 72m, cluster: a, scale: {name: web, replicas: 153}}
- {at: 75m, cluster: a, scale: {name: web, replicas: 155}}
- {at: 77m, cluster: a, scale: {name: web, replicas: 154}}
- {at: 80m, cluster: a, scale: {name: web, replicas: 156}}
- {at: 82m, cluster: a, scale: {name: web, replicas: 155}}
- {at: 85m, cluster: a, scale: {name: web, replicas: 157}}
- {at: 87m, cluster: a, scale: {name: web, replicas: 156}}
- {at: 90m, cluster: a, scale: {name: web, replicas: 158}}
- {at: 92m, cluster: a, scale: {name: web, replicas: 157}}
- {at: 95m, cluster: a, scale: {name: web, replicas: 159}}
- {at: 97m, cluster: a, scale: {name: web, replicas: 158}}
- {at: 100m, cluster: a, scale: {name: web, replicas: 160}}
- {at: 102m, cluster: a, scale: {name: web, replicas: 159}}
- {at: 105m, cluster: a, scale: {name: web, replicas: 161}}
- {at: 107m, cluster: a, scale: {name: web, replicas: 160}}
