# property: safety
# finding: narrowed
seed: 547
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.189, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.421, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.750, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 13s, register: 33s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 4m, cluster: c, create: {name: w0, kind: Deployment, replicas: 12, strategy: Recreate, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 51m, cluster: c, rollout: {name: w0}}
- {at: 12m, cluster: c, create: {name: w1, kind: Job, replicas: 7, duration: 85m, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 2m, cluster: c, create: {name: w2, kind: Job, replicas: 9, duration: 69m, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 6m, cluster: c, create: {name: w3, kind: Deployment, replicas: 7, strategy: Recreate, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 53m, cluster: c, rollout: {name: w3}}
- {at: 7m, cluster: c, create: {name: w4, kind: Deployment, replicas: 11, strategy: Recreate, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 69m, offering: m8, cost: 0.12}
- {at: 58m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 783s, cluster: c, fault: {kind: secondCluster, for: 45s}}
- {at: 870s, fault: {kind: zoneDown, for: 10s, zone: c}}
- {at: 153s, cluster: c, fault: {kind: secondCluster, for: 25m}}
