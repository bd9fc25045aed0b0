# The web pods have no rule of their own, but another pod keeps them out of its zone. Their new nodes have to be in the other zone.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
seed: 1
until: 20m
offerings:
- {name: m8, allocatable: {cpu: 7920m, memory: 28800Mi}, cost: 0.384, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: audit, replicas: 1, template: {metadata: {labels: {app: audit}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 4m, cluster: c, scale: {name: web, replicas: 5}}
