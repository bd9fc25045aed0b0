# All nodes of a zone become unreachable. Their pods get nodes in other zones.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: zones.a == 0
# expect: launches == 4
# expect: timeToBound.max <= 65
until: 30m
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}],
      topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway,
        labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 10m, fault: {kind: zoneDown, zone: a}}
