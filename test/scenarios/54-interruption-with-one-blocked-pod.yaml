# An interrupted node has five pods that may be evicted, and one whose budget forbids it. The five have to be evicted.
# expect: evictions == 5
seed: 1
until: 40m
offerings:
- {name: spot, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.23, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 10s, register: 5s}
clusters:
- id: east
  objects:
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {maxUnavailable: 0, selector: {matchLabels: {app: db}}}}
events:
- at: 0s
  cluster: east
  create: {name: db, replicas: 1, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}
- at: 0s
  cluster: east
  create: {name: web, replicas: 5, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}
- {at: 30m, cluster: east, interrupt: {offering: spot, count: 1, notice: 2m}}
