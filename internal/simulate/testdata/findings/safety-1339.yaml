# property: safety
# finding: narrowed
seed: 1339
until: 220m
policy: {replacement: {expireAfter: 80m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.201, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.426, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.815, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 19s, register: 76s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 13m, cluster: c, create: {name: w0, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 32m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 49m, cluster: c, rollout: {name: w0}}
- {at: 8m, cluster: c, create: {name: w1, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 50%}}}
- {at: 63m, cluster: c, scale: {name: w1, replicas: 4}}
- {at: 2m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 5, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 33m, cluster: c, rollout: {name: w2}}
- {at: 42m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 28m, offering: m4, cost: 0.12}
- {at: 2531s, cluster: c, fault: {kind: messagesLost, for: 4m, percent: 40}}
- {at: 514s, cluster: c, fault: {kind: linkDown, for: 45s}}
- {at: 528s, cluster: c, fault: {kind: managerDown, for: 12m}}
