# Only one of two zones has stock. The scheduler counts only zones with a node, so all pods can run there.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"},
  domains: &zones [{name: a, stock: 99}, {name: b, stock: 0}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: drover}]
events:
- {at: 0s, cluster: p, create: {name: web, replicas: 6,
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}],
    topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}}}}
