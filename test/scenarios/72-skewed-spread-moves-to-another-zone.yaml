# Four pods with a spread over zones start while only zone a has a node. When they have to move, there is one in zone b too, so the
# scheduler does not accept new nodes in zone a for all of them.
# expect: launches == 4
# expect: evictions == 4
# expect: zones.b == 2
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: cpu-32, allocatable: {cpu: "32", memory: 64Gi}, cost: 3.2, domains: [{name: a, stock: 9}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 9}, {name: b, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "16"}}}]}}}}
- {at: 5m, cluster: c, create: {name: web, replicas: 4, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}], containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 10m, cluster: c, create: {name: cache, replicas: 1, template: {metadata: {labels: {app: cache}}, spec: {nodeSelector: {topology.kubernetes.io/zone: b}, containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {at: 15m, cluster: c, delete: {name: batch}}
