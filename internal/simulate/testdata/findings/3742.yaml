# The successor of a pod that prefers a spread over zones does not leave its zone without a pod.
# property: safety
# finding: narrowed
seed: 3742
until: 220m
policy: {replacement: {expireAfter: 80m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.200, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.419, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.833, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 20s, register: 29s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 2m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 10m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 3, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 47m, cluster: c, rollout: {name: w0}}
- {at: 37m, cluster: c, scale: {name: w0, replicas: 4}}
- {at: 14m, cluster: c, create: {name: w1, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w1}}}]}}}}}}
- {at: 1m, cluster: c, create: {name: w2, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 49m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 6m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 16m, cluster: c, scale: {name: w3, replicas: 4}}
- {at: 6m, cluster: c, create: {name: w4, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 22m, cluster: c, scale: {name: w4, replicas: 9}}
- {at: 11m, cluster: c, create: {name: w5, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w5}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w5}, spec: {selector: {matchLabels: {app: w5}}, maxUnavailable: 50%}}}
- {at: 54m, offering: m4, cost: 0.12}
- {at: 78m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 2965s, cluster: c, fault: {kind: managerDown, for: 25m}}
- {at: 2828s, fault: {kind: zoneDown, for: 25m, zone: b}}
- {at: 662s, cluster: c, interrupt: {offering: m8, count: 1, notice: 2m}}
- {at: 1108s, fault: {kind: zoneDown, for: 25m, zone: a}}
