# The pods avoid each other through a label of their namespace, which their profile does not know. Each gets a small node at once.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: launches == 20
# expect: offerings.c4 == 20
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16, allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover, objects: [{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: red}}}]}]
events:
- {at: 0s, cluster: c, create: {name: web, namespace: shop, replicas: 20, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, namespaceSelector: {matchLabels: {team: red}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
