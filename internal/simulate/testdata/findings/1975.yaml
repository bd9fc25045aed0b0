# Nodes get no taint during a rollout with the strategy Recreate, also if a consolidation is planned for them.
# property: safety
seed: 1975
until: 220m
policy: {}
offerings:
- {name: m4, cost: 0.213, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.434, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.763, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 14s, register: 77s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 8m, cluster: c, create: {name: w0, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 53m, cluster: c, scale: {name: w0, replicas: 8}}
- {at: 37m, cluster: c, scale: {name: w0, replicas: 6}}
- {at: 13m, cluster: c, create: {name: w1, kind: Deployment, replicas: 10, strategy: Recreate, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w1}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 0}}}
- {at: 59m, cluster: c, rollout: {name: w1}}
- {at: 32m, cluster: c, scale: {name: w1, replicas: 14}}
- {at: 3m, cluster: c, create: {name: w2, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 23m, cluster: c, scale: {name: w2, replicas: 12}}
- {at: 26m, cluster: c, scale: {name: w2, replicas: 14}}
- {at: 14m, cluster: c, create: {name: w3, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 66m, offering: m8, cost: 0.12}
- {at: 64m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 1965s, cluster: c, fault: {kind: nodesNotReady, for: 4m, count: 1}}
