# Web pods avoid the zones of the database, whose pods share a row with others.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: stock}]
events:
- {at: 0s, cluster: p, create: {name: db, replicas: 2,
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}]}}}}
- {at: 0s, cluster: p, create: {name: "x", replicas: 2,
  template: {metadata: {labels: {app: "x"}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}]}}}}
- {at: 5m, cluster: p, create: {name: web, replicas: 5,
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: db}}}]}}}}}}
