# The successor of a pod that prefers a spread over zones does not leave its zone without a pod.
# property: safety
# finding: narrowed
seed: 2333
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.207, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.416, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.871, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 28s, register: 73s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 30s, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 8m, cluster: c, create: {name: w0, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 10m, cluster: c, create: {name: w1, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 3m, cluster: c, create: {name: w2, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 37m, cluster: c, scale: {name: w2, replicas: 3}}
- {at: 18m, cluster: c, rollout: {name: w2}}
- {at: 3m, cluster: c, create: {name: w3, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 1}}}
- {at: 54m, cluster: c, scale: {name: w3, replicas: 5}}
- {at: 1091s, cluster: c, stallScheduler: 25m}
- {at: 2166s, fault: {kind: stateUnwritable, for: 25m}}
- {at: 1155s, fault: {kind: providerFails, for: 10s}}
