# The web pods have to share a zone, and to spread over hosts. Their nodes have to be in the zone that the scheduler has chosen for the
# first one.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 150
seed: 1
until: 20m
offerings:
- {name: m8, allocatable: {cpu: 7920m, memory: 28800Mi}, cost: 0.384, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: edge, replicas: 3, template: {metadata: {labels: {app: edge}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: edge}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, replicas: 8, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}]}},
    topologySpreadConstraints: [
      {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
