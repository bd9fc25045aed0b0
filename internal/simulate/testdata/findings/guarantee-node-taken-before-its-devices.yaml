# property: guarantee
# finding: WAITS
seed: 447
until: 35m
offerings:
- {allocatable: {cpu: "16", memory: 64Gi, nvidia.com/gpu: "1", pods: "58"}, cost: 8, domains: [{name: a, stock: 200}, {name: b, stock: 200}], labels: {capacity-type: on-demand}, name: shared}
- {allocatable: {cpu: "16", memory: 64Gi, pods: "58"}, cost: 9, domains: [{name: a, stock: 200}, {name: b, stock: 200}], labels: {capacity-type: on-demand}, name: mixed}
- {allocatable: {cpu: "16", memory: 64Gi, pods: "58"}, cost: 3.9, domains: [{name: a, stock: 200}, {name: b, stock: 200}], labels: {capacity-type: on-demand}, name: t4x4}
- {allocatable: {cpu: "16", memory: 64Gi, pods: "58"}, cost: 14, domains: [{name: a, stock: 200}, {name: b, stock: 200}], labels: {capacity-type: on-demand}, name: h100x4}
nodes:
- {launch: 30s, offering: "", register: 20s}
- {launch: 30s, offering: shared, register: 20s, usable: 45s}
- {launch: 30s, offering: mixed, register: 20s, usable: 0s}
- {launch: 30s, offering: t4x4, register: 20s, usable: 45s}
- {launch: 30s, offering: h100x4, register: 20s, usable: 10s}
clusters:
- {id: c, scheduler: stock}
events:
- {at: 0s, cluster: c, create: {kind: StatefulSet, name: s5, replicas: 2, template: {metadata: {labels: {app: s5, team: red}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s8, template: {metadata: {labels: {app: s8, team: red}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: s5}}, topologyKey: kubernetes.io/hostname}]}}, containers: [{name: c, resources: {limits: {nvidia.com/gpu: "1"}, requests: {cpu: 500m, memory: 4Gi, nvidia.com/gpu: "1"}}}]}}}}
