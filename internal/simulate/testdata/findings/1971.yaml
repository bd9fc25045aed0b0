# A pod with a volume and a hard zone spread is not evicted while the first node of another zone boots.
# property: safety
seed: 1971
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.214, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, cost: 0.398, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, cost: 0.774, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', launch: 21s, register: 64s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 13m, cluster: c, create: {name: w0, kind: Job, replicas: 11, duration: 31m, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 3m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 22m, cluster: c, scale: {name: w1, replicas: 3}}
- {at: 4m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 2, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 27m, cluster: c, rollout: {name: w2}}
- {at: 5m, cluster: c, create: {name: w3, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 6m, cluster: c, create: {name: w4, kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 0}}}
- {at: 47m, cluster: c, scale: {name: w4, replicas: 4}}
- {at: 43m, cluster: c, scale: {name: w4, replicas: 5}}
- {at: 53m, offering: m4, cost: 0.12}
- {at: 57m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 2836s, cluster: c, fault: {kind: nodesNotReady, for: 45s, count: 2}}
- {at: 360s, fault: {kind: zoneDown, for: 12m, zone: b}}
- {at: 334s, cluster: c, fault: {kind: messagesLate, for: 12m, delay: 3s}}
