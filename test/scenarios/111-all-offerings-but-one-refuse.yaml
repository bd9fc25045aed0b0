# Of 27 pools only the dearest offering in zone c accepts the pods. The cluster has no node, so the scheduler can only be asked when the first
# ones have not helped. The second launch is right, and the first nodes are reclaimed.
# expect: pending == 0
# expect: timeToBound.max <= 115
# expect: launches <= 6
# expect: nodes == 3
# expect: offerings.type-9 == 3
seed: 1
until: 1h
offerings:
- {name: type-1, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.1, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-2, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.2, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-3, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.3, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-4, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-5, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.5, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-6, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.6, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-7, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.7, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.8, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: type-9, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.9, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
nodes:
- {offering: "", launch: 30s, register: 20s, rejects: {app: web}}
- {offering: type-9, domain: c, launch: 30s, register: 20s}
clusters:
- id: east
  scheduler: drover
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 12
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: "2"}}}]}}
