# drover-scheduler returns two minutes after the nodes are Ready. It still puts the pods where they were planned, so they need no further nodes.
# expect: pending == 0
# expect: launches <= 13
# expect: evictions == 0
seed: 1
until: 1h
offerings:
- {name: c-2, cost: 0.08, allocatable: {cpu: "2", memory: 4Gi}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: c-4, cost: 0.16, allocatable: {cpu: "4", memory: 8Gi}, domains: *zones}
- {name: c-8, cost: 0.32, allocatable: {cpu: "8", memory: 16Gi}, domains: *zones}
- {name: c-16, cost: 0.64, allocatable: {cpu: "16", memory: 32Gi}, domains: *zones}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters: [{id: c, scheduler: drover}]
events:
- {cluster: c, create: {name: s0, replicas: 10, template: {metadata: {labels: {app: s0}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {cluster: c, create: {name: s1, replicas: 10, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {cluster: c, create: {name: s2, replicas: 10, template: {metadata: {labels: {app: s2}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}, containers: [{name: main, resources: {requests: {cpu: "3"}}}]}}}}
- {cluster: c, create: {name: s3, replicas: 10, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {cluster: c, create: {name: s4, replicas: 10, template: {metadata: {labels: {app: s4}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
    {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}, containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {cluster: c, create: {name: s5, replicas: 10, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: main, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 30s, cluster: c, stallScheduler: 150s}
