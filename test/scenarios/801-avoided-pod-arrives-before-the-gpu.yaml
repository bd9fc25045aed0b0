# A pod needs a GPU, and avoids the pods of a service. The service grows whenever a GPU node is Ready and has not published its GPU yet.
# expect: pending == 0
# expect: launches <= 2
until: 20m
offerings:
- {name: cpu, cost: 0.2, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 9}]}
- {name: gpu, cost: 8, allocatable: {cpu: '16', memory: 64Gi, nvidia.com/gpu: '1'}, domains: [{name: a, stock: 9}]}
nodes: [{offering: '', launch: 30s, register: 20s}, {offering: gpu, launch: 30s, register: 20s, usable: 45s}]
clusters: [{id: c, scheduler: stock, nominations: false}]
events:
- {cluster: c, create: {name: db, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 1Gi}}}]}}}}
- {at: 2m, cluster: c, create: {name: train, template: {metadata: {labels: {app: train}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},
    containers: [{name: c, resources: {requests: {cpu: '1'}, limits: {nvidia.com/gpu: '1'}}}]}}}}
- {at: 3m10s, cluster: c, scale: {name: db, replicas: 2}}
- {at: 4m45s, cluster: c, scale: {name: db, replicas: 3}}
- {at: 6m20s, cluster: c, scale: {name: db, replicas: 4}}
