# property: safety
# finding: narrowed
seed: 1840
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.214, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.434, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.845, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 31s, register: 20s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 2m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 11m, cluster: c, create: {name: w0, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w0}}}}]}}}}}}
- {at: 30m, cluster: c, scale: {name: w0, replicas: 4}}
- {at: 51m, cluster: c, scale: {name: w0, replicas: 10}}
- {at: 4m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 5, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 2m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 50%}}}
- {at: 12m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 2, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 431s, cluster: c, fault: {kind: messagesLost, for: 10s, percent: 33}}
- {at: 300s, fault: {kind: zoneDown, for: 10s, zone: c}}
- {at: 1519s, fault: {kind: zoneDown, for: 12m, zone: c}}
