# property: safety
# finding: narrowed
seed: 564
until: 220m
policy: {}
offerings:
- {name: m4, cost: 0.180, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.407, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.786, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 14s, register: 35s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 8m, cluster: c, create: {name: w0, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, minAvailable: 1}}}
- {at: 62m, cluster: c, scale: {name: w0, replicas: 7}}
- {at: 36m, cluster: c, rollout: {name: w0}}
- {at: 1m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 5, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 56m, cluster: c, rollout: {name: w1}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 50%}}}
- {at: 41m, cluster: c, rollout: {name: w2}}
- {at: 34m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 14m, cluster: c, create: {name: w3, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 0}}}
- {at: 28m, cluster: c, rollout: {name: w3}}
- {at: 33m, cluster: c, scale: {name: w3, replicas: 7}}
- {at: 31m, offering: m8, cost: 0.12}
- {at: 1041s, fault: {kind: zoneDown, for: 10s, zone: b}}
- {at: 2276s, cluster: c, fault: {kind: managerDown, for: 25m}}
