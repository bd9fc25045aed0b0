# property: outcomes
# finding: 2-budget
seed: 51743
until: 220m
policy: {replacement: {expireAfter: 80m}, evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.188, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, template: old, cost: 0.367, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, template: old, cost: 0.766, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 21s, register: 58s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}]}
events:
- {at: 0m, cluster: c, create: {name: w0, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 34m, cluster: c, scale: {name: w0, replicas: 7}}
- {at: 12m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 63m, cluster: c, scale: {name: w1, replicas: 2}}
- {at: 40m, cluster: c, scale: {name: w1, replicas: 1}}
- {at: 1m, cluster: c, create: {name: w2, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, minAvailable: 1}}}
- {at: 5m, cluster: c, create: {name: w3, kind: Job, replicas: 13, duration: 41m, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 8m, cluster: c, create: {name: w4, kind: Job, replicas: 6, duration: 63m, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 9m, cluster: c, create: {name: w5, kind: StatefulSet, replicas: 5, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w5}}}]}}}}
- {at: 27m, cluster: c, scale: {name: w5, replicas: 2}}
- {at: 16m, cluster: c, scale: {name: w5, replicas: 3}}
- {at: 3825s, fault: {kind: providerFails, for: 12m}}
- {at: 1693s, cluster: c, fault: {kind: messagesLost, for: 25m, percent: 67}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 15m}}
