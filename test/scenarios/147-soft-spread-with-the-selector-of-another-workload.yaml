# The soft spread of the api pods selects the web pods by mistake. That does not make them web pods, whose anti-affinity they would
# break.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: api, replicas: 3, template: {metadata: {labels: {app: api}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}]}}}}
- {at: 5m, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}]}},
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 1Gi}}}]}}}}
