# property: safety
# finding: narrowed
seed: 2787
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.182, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.366, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.880, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 38s, register: 43s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 30s, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 5m, cluster: c, create: {name: w0, kind: Job, replicas: 1, duration: 82m, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 13m, cluster: c, create: {name: w1, kind: Job, replicas: 1, duration: 41m, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 14m, cluster: c, create: {name: w2, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 49m, cluster: c, scale: {name: w2, replicas: 9}}
- {at: 0m, cluster: c, create: {name: w3, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 19m, cluster: c, scale: {name: w3, replicas: 2}}
- {at: 8m, cluster: c, create: {name: w4, kind: StatefulSet, replicas: 1, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w4}}}]}}}}}}
- {at: 26m, cluster: c, rollout: {name: w4}}
- {at: 30m, cluster: c, scale: {name: w4, replicas: 3}}
- {at: 3m, cluster: c, create: {name: w5, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 38m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 517s, cluster: c, fault: {kind: messagesLate, for: 45s, delay: 3s}}
- {at: 3417s, cluster: c, fault: {kind: nodesNotReady, for: 45s, count: 1}}
- {at: 243s, cluster: c, fault: {kind: messagesLost, for: 25m, percent: 58}}
- {at: 2375s, fault: {kind: zoneDown, for: 25m, zone: a}}
