# property: safety
# finding: narrowed
seed: 3494
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.202, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.374, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.738, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 30s, register: 67s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 6m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 2, podManagementPolicy: Parallel, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 50%}}}
- {at: 6m, cluster: c, create: {name: w1, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 50%}}}
- {at: 46m, cluster: c, scale: {name: w1, replicas: 6}}
- {at: 4m, cluster: c, create: {name: w2, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0m, cluster: c, create: {name: w3, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w3}}}}]}}}}}}
- {at: 10m, cluster: c, create: {name: w4, kind: Deployment, replicas: 5, strategy: Recreate, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 9m, cluster: c, create: {name: w5, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w5}}}]}}}}
- {at: 39m, cluster: c, scale: {name: w5, replicas: 9}}
- {at: 15m, cluster: c, scale: {name: w5, replicas: 10}}
- {at: 46m, offering: m8, cost: 0.12}
- {at: 55m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 3215s, cluster: c, fault: {kind: messagesLost, for: 45s, percent: 43}}
- {at: 794s, fault: {kind: stateLost}}
- {at: 434s, cluster: c, interrupt: {offering: m8, count: 1, notice: 2m}}
