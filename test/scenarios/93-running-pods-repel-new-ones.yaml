# Web pods have no rule, but the anti-affinity of running pods keeps them off the nodes with room.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
# expect: launches == 6
seed: 1
until: 1h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: drover}]
events:
- {at: 0s, cluster: p, create: {name: db, replicas: 4,
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}},
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}}}}}
- {at: 5m, cluster: p, create: {name: web, replicas: 12,
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
