# The db pods avoid each other, and the batch pod avoids them with an equal term. So a db pod cannot run beside the batch pod.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: launches == 2
seed: 1
until: 20m
offerings:
- {name: c8, allocatable: {cpu: 7920m, memory: 14400Mi}, cost: 0.34, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 6m, cluster: c, create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
