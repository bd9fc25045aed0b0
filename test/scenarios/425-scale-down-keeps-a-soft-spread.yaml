# A service with a soft spread shrinks while its nodes are nearly empty. It keeps its three zones.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: zones.a == 1
# expect: zones.b == 1
# expect: zones.c == 1
# expect: deletionCostWrites == 0
until: 1h
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: fill, replicas: 3, template: {metadata: {labels: {app: fill}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "5"}}}]}}}}
- {at: 2m, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}],
      topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway,
        labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 5m, cluster: c, delete: {name: fill}}
- {at: 9m, cluster: c, scale: {name: web, replicas: 11}}
- {at: 10m, cluster: c, scale: {name: web, replicas: 10}}
- {at: 11m, cluster: c, scale: {name: web, replicas: 9}}
- {at: 12m, cluster: c, scale: {name: web, replicas: 8}}
- {at: 13m, cluster: c, scale: {name: web, replicas: 7}}
- {at: 14m, cluster: c, scale: {name: web, replicas: 6}}
- {at: 15m, cluster: c, scale: {name: web, replicas: 5}}
- {at: 16m, cluster: c, scale: {name: web, replicas: 4}}
- {at: 20m, cluster: c, rollout: {name: web}}
