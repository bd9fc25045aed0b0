# From the report kubernetes/autoscaler#1520.
# One pod wants the node of a DaemonSet pod, and the only node is full.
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
- {at: 0s, cluster: prod, create: {name: base, replicas: 1, template: {metadata: {labels: {app: base}}, spec: {containers: [{name: main, resources: {
              requests: {cpu: '3', memory: 1Gi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: app, replicas: 1, template: {metadata: {labels: {app: app}}, spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
              {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: agent}}}]}}, containers: [{name: main, resources: {requests: {
                cpu: '1', memory: 1Gi}}}]}}}}
