# A service grows pod by pod, without dips. A saving does not replace the node that a launch has chosen for its free room.
# expect: pending == 0
# expect: costTotal <= 31.5
until: 4h
offerings:
- {name: compute, cost: 0.306, allocatable: {cpu: 7900m, memory: 14Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
- {name: general, cost: 0.346, allocatable: {cpu: 7900m, memory: 29Gi, pods: "110"}, domains: [{name: a, stock: 100}]}
clusters: [{id: a, scheduler: drover}]
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 140, template: {spec: {containers: [{name: main, resources: {requests: {cpu: 1, memory: 4Gi}}}]}}}}
- {at: 5m, cluster: a, scale: {name: web, replicas: 141}}
- {at: 10m, cluster: a, scale: {name: web, replicas: 142}}
- {at: 15m, cluster: a, scale: {name: web, replicas: 143}}
- {at: 20m, cluster: a, scale: {name: web, replicas: 144}}
- {at: 25m, cluster: a, scale: {name: web, replicas: 145}}
- {at: 30m, cluster: a, scale: {name: web, replicas: 146}}
- {at: 35m, cluster: a, scale: {name: web, replicas: 147}}
- {at: 40m, cluster: a, scale: {name: web, replicas: 148}}
- {at: 45m, cluster: a, scale: {name: web, replicas: 149}}
- {at: 50m, cluster: a, scale: {name: web, replicas: 150}}
- {at: 55m, cluster: a, scale: {name: web, replicas: 151}}
- {at: 60m, cluster: a, scale: {name: web, replicas: 152}}
- {at: 65m, cluster: a, scale: {name: web, replicas: 153}}
- {at: 70m, cluster: a, scale: {name: web, replicas: 154}}
- {at: 75m, cluster: a, scale: {name: web, replicas: 155}}
- {at: 80m, cluster: a, scale: {name: web, replicas: 156}}
- {at: 85m, cluster: a, scale: {name: web, replicas: 157}}
- {at: 90m, cluster: a, scale: {name: web, replicas: 158}}
- {at: 95m, cluster: a, scale: {name: web, replicas: 159}}
- {at: 100m, cluster: a, scale: {name: web, replicas: 160}}
- {at: 105m, cluster: a, scale: {name: web, replicas: 161}}
