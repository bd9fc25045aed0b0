# A pod avoids the nodes of three pods whose nodes are being launched. They have room for it, but it needs one of its own.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: launches == 4
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 13s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}}}]}}}}
