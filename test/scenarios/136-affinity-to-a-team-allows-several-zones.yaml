# The web pods have to be in a zone with a pod of their team, which they are part of. The db pod is in another zone than the first of
# them, so they can use both.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 150
seed: 1
until: 20m
offerings:
- {name: m4, allocatable: {cpu: 3920m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web, team: red}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {team: red}}}]}},
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db, team: red}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}}}]}}}}
