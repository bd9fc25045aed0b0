# An expired node that is drained as a saving does not return to service after its last eviction.
# property: safety
seed: 4594
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.181, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, cost: 0.406, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, cost: 0.764, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', launch: 30s, register: 23s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 30s, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 2m, cluster: c, create: {name: w0, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 23m, cluster: c, scale: {name: w0, replicas: 2}}
- {at: 4m, cluster: c, create: {name: w1, kind: Job, replicas: 14, duration: 52m, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 8m, cluster: c, create: {name: w2, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 11m, cluster: c, create: {name: w3, kind: Deployment, replicas: 8, strategy: Recreate, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 10m, cluster: c, create: {name: w4, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 53m, cluster: c, rollout: {name: w4}}
- {at: 25m, cluster: c, rollout: {name: w4}}
- {at: 64m, offering: m8, cost: 0.12}
- {at: 270s, fault: {kind: stateLost}}
- {at: 1515s, cluster: c, fault: {kind: messagesLate, for: 25m, delay: 3s}}
- {at: 2421s, fault: {kind: providerFails, for: 10s}}
- {at: 1550s, cluster: c, fault: {kind: managerDown, for: 12m}}
