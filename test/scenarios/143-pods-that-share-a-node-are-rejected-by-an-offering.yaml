# The pods have to share a node, and a filter that Drover does not know rejects them on the cheapest offering.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 150
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c8, allocatable: {cpu: 7920m, memory: 14400Mi}, cost: 0.34, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}, {offering: c4, launch: 30s, register: 20s, rejects: {app: web}}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
