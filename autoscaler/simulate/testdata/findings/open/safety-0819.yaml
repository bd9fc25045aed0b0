# property: safety
# finding: narrowed
seed: 819
until: 220m
policy: {replacement: {expireAfter: 80m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.206, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.416, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.830, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 13s, register: 34s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 1m, cluster: c, create: {name: w0, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 62m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 29m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 4m, cluster: c, create: {name: w1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 57m, cluster: c, rollout: {name: w1}}
- {at: 14m, cluster: c, create: {name: w2, kind: Job, replicas: 3, duration: 51m, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 10m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 19m, cluster: c, scale: {name: w3, replicas: 3}}
- {at: 24m, cluster: c, rollout: {name: w3}}
- {at: 5m, cluster: c, create: {name: w4, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w4}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 50%}}}
- {at: 9m, cluster: c, create: {name: w5, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w5}}}]}}}}
- {at: 37m, cluster: c, scale: {name: w5, replicas: 4}}
- {at: 27m, cluster: c, scale: {name: w5, replicas: 3}}
- {at: 81s, fault: {kind: stateLost}}
- {at: 548s, cluster: c, fault: {kind: secondManager, for: 4m}}
- {at: 2926s, cluster: c, fault: {kind: secondCluster, for: 25m}}
