# A consolidation of slow pods takes more than half an hour. Its new nodes are used or reclaimed in the end.
# property: safety
seed: 2033
until: 300m
policy: {}
offerings:
- {name: m4, cost: 0.212, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.424, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.844, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 39s, register: 62s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 14m, cluster: c, create: {name: w0, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 52m, cluster: c, scale: {name: w0, replicas: 7}}
- {at: 47m, cluster: c, scale: {name: w0, replicas: 13}}
- {at: 9m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 3, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 46m, cluster: c, scale: {name: w1, replicas: 2}}
- {at: 34m, cluster: c, rollout: {name: w1}}
- {at: 14m, cluster: c, create: {name: w2, kind: Deployment, replicas: 9, strategy: Recreate, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 45m, cluster: c, scale: {name: w2, replicas: 14}}
- {at: 76m, offering: m4, cost: 0.12}
- {at: 901s, fault: {kind: stateLost}}
- {at: 418s, cluster: c, stallScheduler: 12m}
- {at: 2107s, cluster: c, fault: {kind: secondManager, for: 25m}}
- {at: 514s, cluster: c, fault: {kind: messagesLost, for: 25m, percent: 75}}
