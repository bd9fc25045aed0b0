# property: safety
# finding: narrowed
seed: 4003
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.193, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.413, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.756, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 18s, register: 29s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 1m, cluster: c, create: {name: w0, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 32m, cluster: c, rollout: {name: w0}}
- {at: 9m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 1}}}
- {at: 43m, cluster: c, scale: {name: w1, replicas: 5}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 58m, cluster: c, scale: {name: w2, replicas: 11}}
- {at: 59m, cluster: c, rollout: {name: w2}}
- {at: 12m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 58m, cluster: c, scale: {name: w3, replicas: 1}}
- {at: 15m, cluster: c, scale: {name: w3, replicas: 1}}
- {at: 14m, cluster: c, create: {name: w4, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 47m, cluster: c, scale: {name: w4, replicas: 5}}
- {at: 46m, cluster: c, rollout: {name: w4}}
- {at: 0m, cluster: c, create: {name: w5, kind: Job, replicas: 11, duration: 69m, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 29m, offering: m4, cost: 0.12}
- {at: 3139s, cluster: c, fault: {kind: managerDown, for: 10s}}
