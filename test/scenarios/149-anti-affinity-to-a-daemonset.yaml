# The pods avoid a DaemonSet that runs only on the cheaper offering, and on no node yet.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: launches == 1
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m4, allocatable: {cpu: 3920m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {
  metadata: {labels: {app: agent}}, spec: {nodeSelector: {node.kubernetes.io/instance-type: c4}, containers: [{name: c}]}}}}]}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: agent}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
