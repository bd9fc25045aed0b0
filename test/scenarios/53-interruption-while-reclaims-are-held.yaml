# A spot node gets a notice of 45 s just after an unrelated workload has ended. It has to be drained before it ends, as it is without that
# workload.
# expect: evictions == 1
# expect: pending == 0
seed: 1
until: 40m
offerings:
- {name: spot, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.23, labels: {pool: spot}, domains: [{name: a, stock: 100}]}
- {name: batch, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.5, labels: {pool: batch}, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 10s, register: 5s}
clusters:
- id: east
events:
- at: 0s
  cluster: east
  create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {nodeSelector: {pool: spot}, containers: [{name: c, resources: {requests: {cpu: "14"}}}]}}}
- at: 0s
  cluster: east
  create: {name: job, replicas: 10, template: {metadata: {labels: {app: job}}, spec: {nodeSelector: {pool: batch}, containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}
- {at: 29m55s, cluster: east, delete: {name: job}}
- {at: 30m, cluster: east, interrupt: {offering: spot, count: 1, notice: 45s}}
