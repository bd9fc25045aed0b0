# A taint may keep the surge pod of a rollout from a third zone, if the two pods that remain are in two zones.
# property: safety
seed: 3677
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.200, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.386, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.864, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 19s, register: 75s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 2m, cluster: c, create: {name: w0, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 47m, cluster: c, rollout: {name: w0}}
- {at: 14m, cluster: c, create: {name: w1, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 49m, cluster: c, scale: {name: w1, replicas: 11}}
- {at: 6m, cluster: c, create: {name: w2, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 57m, cluster: c, rollout: {name: w2}}
- {at: 13m, cluster: c, create: {name: w3, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 47m, cluster: c, scale: {name: w3, replicas: 4}}
- {at: 26m, cluster: c, rollout: {name: w3}}
- {at: 33m, offering: m4, cost: 0.12}
- {at: 3354s, fault: {kind: providerFails, for: 25m}}
- {at: 2882s, cluster: c, interrupt: {offering: m8, count: 1, notice: 2m}}
- {at: 3445s, fault: {kind: stateLost}}
- {at: 448s, cluster: c, fault: {kind: nodesCordoned, for: 25m, count: 3}}
