# Three nodes expire, each with one pod of a soft spread. The pods would fit on one.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: zones.a == 1
# expect: zones.b == 1
# expect: zones.c == 1
# expect: evictions == 3
# expect: oldestNodeSeconds <= 1800
until: 1h
policy: {replacement: {expireAfter: 40m}}
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: fill, replicas: 3, template: {metadata: {labels: {app: fill}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "5"}}}]}}}}
- {at: 2m, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}],
      topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway,
        labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 5m, cluster: c, delete: {name: fill}}
