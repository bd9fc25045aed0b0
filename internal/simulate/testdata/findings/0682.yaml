# property: safety
# finding: narrowed
seed: 682
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.204, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.420, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.782, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 17s, register: 52s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 2m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 6m, cluster: c, create: {name: w0, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 22m, cluster: c, rollout: {name: w0}}
- {at: 8m, cluster: c, create: {name: w1, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 64m, cluster: c, scale: {name: w1, replicas: 6}}
- {at: 47m, cluster: c, rollout: {name: w1}}
- {at: 6m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 4, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 22m, cluster: c, scale: {name: w2, replicas: 5}}
- {at: 3m, cluster: c, create: {name: w3, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 0}}}
- {at: 56m, cluster: c, rollout: {name: w3}}
- {at: 15m, cluster: c, scale: {name: w3, replicas: 1}}
- {at: 14m, cluster: c, create: {name: w4, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 20m, cluster: c, scale: {name: w4, replicas: 1}}
- {at: 17m, cluster: c, scale: {name: w4, replicas: 1}}
- {at: 0m, cluster: c, create: {name: w5, kind: Job, replicas: 9, duration: 67m, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 76m, offering: m8, cost: 0.12}
- {at: 1405s, fault: {kind: stateUnwritable, for: 25m}}
- {at: 1440s, fault: {kind: zoneDown, for: 10s, zone: a}}
- {at: 456s, cluster: c, stallScheduler: 4m}
- {at: 3472s, fault: {kind: stateLost}}
