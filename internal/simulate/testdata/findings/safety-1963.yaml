# property: safety
# finding: narrowed
seed: 1963
until: 220m
policy: {replacement: {expireAfter: 80m}}
offerings:
- {name: m4, cost: 0.189, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.389, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.815, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 16s, register: 76s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 10m, cluster: c, create: {name: w0, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 4m, cluster: c, create: {name: w1, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 15m, cluster: c, scale: {name: w1, replicas: 9}}
- {at: 2m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 3, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 4m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w3}}}]}}}}}}
- {at: 51m, cluster: c, scale: {name: w3, replicas: 3}}
- {at: 28m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 175s, fault: {kind: stateUnwritable, for: 45s}}
- {at: 706s, fault: {kind: stateLost}}
- {at: 204s, cluster: c, interrupt: {offering: m8, count: 1, notice: 2m}}
