# As in 801, but each new pod of the service needs a node of its own. A DaemonSet does not tolerate the taint of a closed node.
# expect: pending == 0
# expect: launches <= 5
until: 20m
offerings:
- {name: cpu, cost: 0.2, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 9}]}
- {name: gpu, cost: 8, allocatable: {cpu: '16', memory: 64Gi, nvidia.com/gpu: '1'}, domains: [{name: a, stock: 9}]}
nodes: [{offering: '', launch: 30s, register: 20s}, {offering: gpu, launch: 30s, register: 20s, usable: 45s}]
clusters: [{id: c, scheduler: stock, nominations: false, objects: [
  {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: plugin, namespace: kube-system}, spec: {selector: {matchLabels: {app: plugin}},
    template: {metadata: {labels: {app: plugin}}, spec: {containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}]}]
events:
- {cluster: c, create: {name: db, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 1Gi}}}]}}}}
- {at: 2m, cluster: c, create: {name: train, template: {metadata: {labels: {app: train}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},
    containers: [{name: c, resources: {requests: {cpu: '1'}, limits: {nvidia.com/gpu: '1'}}}]}}}}
- {at: 3m10s, cluster: c, scale: {name: db, replicas: 2}}
- {at: 4m45s, cluster: c, scale: {name: db, replicas: 3}}
- {at: 6m20s, cluster: c, scale: {name: db, replicas: 4}}
