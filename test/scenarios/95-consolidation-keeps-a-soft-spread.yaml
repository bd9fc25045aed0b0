# Twelve replicas with a soft spread remain on three large nodes. They get small ones, and keep their three zones.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
# expect: zones.a >= 1
# expect: zones.b >= 1
# expect: zones.c >= 1
# expect: costPerHour <= 0.77
seed: 1
until: 1h
offerings:
- {name: c2, cost: 0.085, allocatable: {cpu: 1930m, memory: 3188Mi, pods: "58"},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: c4, cost: 0.17, allocatable: {cpu: 3920m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: c8, cost: 0.34, allocatable: {cpu: 7910m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: m2, cost: 0.096, allocatable: {cpu: 1930m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: m8, cost: 0.384, allocatable: {cpu: 7910m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: m16, cost: 0.768, allocatable: {cpu: 15890m, memory: 60020Mi, pods: "58"}, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: drover}]
events:
- {at: 0s, cluster: p, create: {name: b, replicas: 3,
  template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, resources: {requests: {cpu: "10", memory: 1Gi}}}]}}}}
- {at: 2m, cluster: p, create: {name: web, replicas: 12,
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 1Gi}}}],
    topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}},
      {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 10m, cluster: p, delete: {name: b}}
