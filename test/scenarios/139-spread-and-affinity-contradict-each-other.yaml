# The second web pod has to be in the zone of the first, and must not be. No node is launched for it.
# expect: pending == 1
# expect: launches == 2
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: db, replicas: 2, template: {metadata: {labels: {app: db}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}}],
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 2m, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}]}},
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 4m, cluster: c, scale: {name: web, replicas: 2}}
