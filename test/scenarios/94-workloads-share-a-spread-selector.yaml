# The selector of a spread matches two workloads with the constraint, and one without.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
# expect: launches == 15
seed: 1
until: 1h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: stock}]
events:
- {at: 0s, cluster: p, create: {name: a, replicas: 4,
  template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}],
    topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w}}}]}}}}
- {at: 0s, cluster: p, create: {name: b, replicas: 5,
  template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2", memory: 1Gi}}}],
    topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w}}}]}}}}
- {at: 5m, cluster: p, create: {name: c, replicas: 2,
  template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}]}}}}
- {at: 10m, cluster: p, scale: {name: a, replicas: 8}}
