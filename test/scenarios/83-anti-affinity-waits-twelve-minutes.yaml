# From the report kubernetes/autoscaler#5741.
# 12 small pods avoid 12 batch pods, whose nodes have room for them; two new nodes would do at once.
# expect: pending == 0
# expect: timeToBound.max <= 65
seed: 1
until: 3h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c,
      stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {
            app: agent}}, spec: {tolerations: [{operator: Exists}], containers: [{name: main, resources: {requests: {cpu: 200m, memory: 300Mi}}}]}}}}
events:
- {at: 0s, cluster: prod, create: {name: batch, replicas: 12, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: main, resources: {
              requests: {cpu: 2500m, memory: 2Gi}}}]}}}}
- {at: 10m, cluster: prod, create: {name: quotes, replicas: 12, template: {metadata: {labels: {app: quotes}}, spec: {affinity: {podAntiAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: batch}}}]}},
        containers: [{name: main, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
