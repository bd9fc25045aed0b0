# The scheduler binds a pod only every few seconds, so it reaches the gateway pods minutes after their nodes are Ready. It has not
# stalled, and it rejects no node. Trials would be dear: each gateway pod needs its own node, in each pool that is tried.
# A scheduler that departs from the plan costs single nodes.
# expect: pending == 0
# expect: clusters.stock.timeToBound.max <= 130
# expect: clusters.drover.timeToBound.max <= 130
# expect: clusters.slowest.timeToBound.max <= 300
# expect: clusters.calm.launches == 13
# expect: clusters.stock.launches <= 14
# expect: clusters.drover.launches <= 14
# expect: clusters.slowest.launches <= 23
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
offerings:
- {name: c-2, allocatable: {cpu: "2", memory: 4Gi}, cost: 0.054, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: c-4, allocatable: {cpu: "4", memory: 8Gi}, cost: 0.108, domains: *zones}
- {name: c-8, allocatable: {cpu: "8", memory: 16Gi}, cost: 0.216, domains: *zones}
- {name: c-16, allocatable: {cpu: "16", memory: 32Gi}, cost: 0.432, domains: *zones}
- {name: s-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.058, domains: *zones}
- {name: s-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.116, domains: *zones}
- {name: s-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.232, domains: *zones}
- {name: s-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.464, domains: *zones}
- {name: m-2, allocatable: {cpu: "2", memory: 16Gi}, cost: 0.066, domains: *zones}
- {name: m-4, allocatable: {cpu: "4", memory: 32Gi}, cost: 0.132, domains: *zones}
- {name: m-8, allocatable: {cpu: "8", memory: 64Gi}, cost: 0.264, domains: *zones}
- {name: m-16, allocatable: {cpu: "16", memory: 128Gi}, cost: 0.528, domains: *zones}
nodes:
- {offering: "", launch: 15s, register: 5s}
clusters:
- {id: calm}
- {id: stock, pods: {bind: 3s}}
- {id: drover, scheduler: drover, pods: {bind: 3s}}
- {id: slowest, pods: {bind: 8s}}
events:
- {at: 0s, cluster: calm, create: &web {name: web, replicas: 24, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 0s, cluster: drover, create: *web}
- {at: 0s, cluster: slowest, create: *web}
- {at: 5s, cluster: calm, create: &gateway {name: gateway, replicas: 10, template: {metadata: {labels: {app: gateway}},
    spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: gateway}}}]}},
      containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 5s, cluster: stock, create: *gateway}
- {at: 5s, cluster: drover, create: *gateway}
- {at: 5s, cluster: slowest, create: *gateway}
