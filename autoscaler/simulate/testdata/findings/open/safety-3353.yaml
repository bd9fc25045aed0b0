# property: safety
# finding: narrowed
seed: 3353
until: 220m
policy: {replacement: {expireAfter: 80m}}
offerings:
- {name: m4, cost: 0.190, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.408, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.766, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 29s, register: 53s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 5m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 45m, cluster: c, rollout: {name: w0}}
- {at: 5m, cluster: c, create: {name: w1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w1}}}}]}}}}}}
- {at: 35m, cluster: c, scale: {name: w1, replicas: 7}}
- {at: 1m, cluster: c, create: {name: w2, kind: Job, replicas: 2, duration: 33m, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 2m, cluster: c, create: {name: w3, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w3}}}}]}}}}}}
- {at: 4m, cluster: c, create: {name: w4, kind: Job, replicas: 11, duration: 19m, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 3582s, fault: {kind: stateLost}}
