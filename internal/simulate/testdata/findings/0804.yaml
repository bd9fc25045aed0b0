# property: safety
# finding: narrowed
seed: 804
until: 220m
policy: {}
offerings:
- {name: m4, cost: 0.202, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.391, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.838, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 26s, register: 47s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 2m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 9m, cluster: c, create: {name: w0, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 22m, cluster: c, scale: {name: w0, replicas: 8}}
- {at: 53m, cluster: c, scale: {name: w0, replicas: 3}}
- {at: 13m, cluster: c, create: {name: w1, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 7m, cluster: c, create: {name: w2, kind: Job, replicas: 9, duration: 25m, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 6m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 1, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 12m, cluster: c, create: {name: w4, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 59m, cluster: c, scale: {name: w4, replicas: 10}}
- {at: 14m, cluster: c, create: {name: w5, kind: Job, replicas: 14, duration: 47m, template: {metadata: {labels: {app: w5}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 57m, offering: m4, cost: 0.12}
- {at: 26m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 3462s, cluster: c, fault: {kind: messagesLost, for: 45s, percent: 11}}
- {at: 857s, fault: {kind: stateLost}}
- {at: 1206s, cluster: c, stallScheduler: 4m}
- {at: 696s, fault: {kind: zoneDown, for: 25m, zone: c}}
