# The successor of a pod that prefers a spread over zones does not leave its zone without a pod.
# property: safety
# finding: narrowed
seed: 1915
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.200, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.408, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.735, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 18s, register: 60s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 7m, cluster: c, create: {name: w0, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 50%}}}
- {at: 24m, cluster: c, scale: {name: w0, replicas: 3}}
- {at: 3m, cluster: c, create: {name: w1, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 13m, cluster: c, create: {name: w2, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w2}}}]}}}}}}
- {at: 11m, cluster: c, create: {name: w3, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 1}}}
- {at: 59m, cluster: c, rollout: {name: w3}}
- {at: 35m, cluster: c, scale: {name: w3, replicas: 2}}
- {at: 7m, cluster: c, create: {name: w4, kind: Deployment, replicas: 11, strategy: Recreate, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 50%}}}
- {at: 16m, cluster: c, rollout: {name: w4}}
- {at: 64m, offering: m8, cost: 0.12}
- {at: 2863s, fault: {kind: stateLost}}
- {at: 246s, cluster: c, fault: {kind: linkDown, for: 4m}}
- {at: 698s, cluster: c, fault: {kind: secondCluster, for: 25m}}
- {at: 2295s, cluster: c, fault: {kind: messagesLate, for: 10s, delay: 90s}}
