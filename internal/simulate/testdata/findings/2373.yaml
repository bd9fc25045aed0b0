# An expired node that is drained as a saving does not return to service after its last eviction.
# property: safety
seed: 2373
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.205, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, cost: 0.439, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, cost: 0.767, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', launch: 28s, register: 21s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 1m, cluster: c, create: {name: w0, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}}]}}}}}}
- {at: 21m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 18m, cluster: c, rollout: {name: w0}}
- {at: 2m, cluster: c, create: {name: w1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, minAvailable: 1}}}
- {at: 32m, cluster: c, scale: {name: w1, replicas: 4}}
- {at: 45m, cluster: c, rollout: {name: w1}}
- {at: 13m, cluster: c, create: {name: w2, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 39m, cluster: c, scale: {name: w2, replicas: 5}}
- {at: 30m, cluster: c, rollout: {name: w2}}
- {at: 54m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 140s, fault: {kind: zoneDown, for: 25m, zone: b}}
- {at: 792s, cluster: c, fault: {kind: messagesLost, for: 10s, percent: 36}}
- {at: 1810s, fault: {kind: zoneDown, for: 25m, zone: a}}
- {at: 1806s, fault: {kind: stateLost}}
