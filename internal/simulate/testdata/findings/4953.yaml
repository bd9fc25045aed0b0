# A node that was launched for a consolidation, and that no evicted pod goes to, is reclaimed.
# property: safety
seed: 4953
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.204, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, cost: 0.399, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, cost: 0.801, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', launch: 23s, register: 26s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 4m, cluster: c, create: {name: w0, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 7m, cluster: c, create: {name: w1, kind: Deployment, replicas: 2, strategy: Recreate, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 39m, cluster: c, scale: {name: w1, replicas: 9}}
- {at: 48m, cluster: c, scale: {name: w1, replicas: 4}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 2m, cluster: c, create: {name: w3, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 1}}}
- {at: 14m, cluster: c, create: {name: w4, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 50%}}}
- {at: 7m, cluster: c, create: {name: w5, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 15m, cluster: c, rollout: {name: w5}}
- {at: 42m, cluster: c, scale: {name: w5, replicas: 12}}
- {at: 74m, offering: m4, cost: 0.12}
- {at: 284s, fault: {kind: stateLost}}
- {at: 922s, fault: {kind: stateLost}}
