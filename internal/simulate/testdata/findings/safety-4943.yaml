# property: safety
# finding: narrowed
seed: 4943
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.203, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.388, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.745, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 25s, register: 68s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 9m, cluster: c, create: {name: w0, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}}]}}}}}}
- {at: 18m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 27m, cluster: c, scale: {name: w0, replicas: 3}}
- {at: 14m, cluster: c, create: {name: w1, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 50%}}}
- {at: 7m, cluster: c, create: {name: w2, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 37m, cluster: c, scale: {name: w2, replicas: 5}}
- {at: 41m, cluster: c, rollout: {name: w2}}
- {at: 6m, cluster: c, create: {name: w3, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 17m, cluster: c, rollout: {name: w3}}
- {at: 49m, cluster: c, scale: {name: w3, replicas: 2}}
- {at: 8m, cluster: c, create: {name: w4, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 1}}}
- {at: 40m, cluster: c, rollout: {name: w4}}
- {at: 50m, offering: m8, cost: 0.12}
- {at: 1798s, cluster: c, fault: {kind: linkDown, for: 4m}}
- {at: 3174s, cluster: c, fault: {kind: messagesLate, for: 4m, delay: 20s}}
