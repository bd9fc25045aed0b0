# property: outcomes
# finding: 6-leaked
seed: 30642
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, template: old, cost: 0.204, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.390, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.744, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 25s, register: 76s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}]}
events:
- {at: 12m, cluster: c, create: {name: w0, kind: Deployment, replicas: 11, strategy: Recreate, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 25m, cluster: c, scale: {name: w0, replicas: 6}}
- {at: 23m, cluster: c, rollout: {name: w0}}
- {at: 10m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 35m, cluster: c, rollout: {name: w1}}
- {at: 61m, cluster: c, rollout: {name: w1}}
- {at: 5m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 11m, cluster: c, create: {name: w3, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w3}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 0}}}
- {at: 46m, cluster: c, scale: {name: w3, replicas: 1}}
- {at: 39m, cluster: c, rollout: {name: w3}}
- {at: 14m, cluster: c, create: {name: w4, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, maxUnavailable: 50%}}}
- {at: 21m, cluster: c, scale: {name: w4, replicas: 7}}
- {at: 47m, cluster: c, rollout: {name: w4}}
- {at: 2672s, fault: {kind: zoneDown, for: 25m, zone: a}}
- {at: 1952s, fault: {kind: providerSilent, for: 4m}}
- {at: 1162s, fault: {kind: providerFails, for: 12m}}
- {at: 3495s, fault: {kind: zoneDown, for: 25m, zone: a}}
- {at: 549s, cluster: c, fault: {kind: nodesOpened, for: 4m}}
- {at: 3281s, cluster: c, fault: {kind: nodesOpened, for: 25m}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 25m}}
