# property: safety
# finding: narrowed
seed: 509
until: 220m
policy: {}
offerings:
- {name: m4, cost: 0.184, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.422, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.729, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 10s, register: 65s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 13m, cluster: c, create: {name: w0, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 28m, cluster: c, rollout: {name: w0}}
- {at: 33m, cluster: c, rollout: {name: w0}}
- {at: 13m, cluster: c, create: {name: w1, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w2}}}]}}}}}}
- {at: 20m, cluster: c, scale: {name: w2, replicas: 3}}
- {at: 1m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 4, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 0}}}
- {at: 56m, cluster: c, scale: {name: w3, replicas: 2}}
- {at: 10m, cluster: c, create: {name: w4, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w4}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 1}}}
- {at: 43m, cluster: c, rollout: {name: w4}}
- {at: 1679s, cluster: c, fault: {kind: messagesLate, for: 25m, delay: 3s}}
- {at: 1774s, cluster: c, fault: {kind: secondCluster, for: 25m}}
- {at: 850s, cluster: c, fault: {kind: secondCluster, for: 10s}}
- {at: 2188s, fault: {kind: zoneDown, for: 25m, zone: c}}
