# A node is not exchanged if a pod needs, by its affinity, another one that has left the node.
# property: safety
# finding: 2-budget
seed: 59
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.205, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.402, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.794, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 15s, register: 20s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 14m, cluster: c, create: {name: w0, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 47m, cluster: c, rollout: {name: w0}}
- {at: 13m, cluster: c, create: {name: w1, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 9m, cluster: c, create: {name: w2, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w2}}}]}}}}}}
- {at: 43m, cluster: c, rollout: {name: w2}}
- {at: 52m, offering: m8, cost: 0.12}
- {at: 1290s, fault: {kind: providerSilent, for: 4m}}
- {at: 796s, cluster: c, fault: {kind: managerDown, for: 10s}}
- {at: 2345s, fault: {kind: stateUnwritable, for: 12m}}
- {at: 2650s, cluster: c, fault: {kind: nodesCordoned, for: 45s, count: 2}}
