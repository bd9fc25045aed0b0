# property: safety
# finding: narrowed
seed: 727
until: 220m
policy: {replacement: {expireAfter: 120m}}
offerings:
- {name: m4, cost: 0.190, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.386, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.775, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 30s, register: 40s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 14m, cluster: c, create: {name: w0, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w0}}}}]}}}}}}
- {at: 14m, cluster: c, create: {name: w1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 1}}}
- {at: 45m, cluster: c, scale: {name: w1, replicas: 7}}
- {at: 11m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w2}}}}]}}}}}}
- {at: 42m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 54m, offering: m8, cost: 0.12}
- {at: 729s, cluster: c, fault: {kind: linkDown, for: 4m}}
- {at: 136s, cluster: c, fault: {kind: managerDown, for: 25m}}
- {at: 2317s, cluster: c, fault: {kind: managerDown, for: 45s}}
