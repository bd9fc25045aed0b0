# property: safety
# finding: 2-budget
seed: 31648
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.212, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.436, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.869, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 36s, register: 23s}]
clusters:
- {id: c, staticNodes: [{count: 1, allocatable: {cpu: '4', memory: 8Gi, pods: '4'}, labels: {topology.kubernetes.io/zone: a}}, {count: 2, allocatable: {cpu: '8', memory: 8Gi, pods: '4'}, labels: {topology.kubernetes.io/zone: c, cordoned-at: 22m}}, {count: 2, allocatable: {cpu: '8', memory: 8Gi, pods: '110'}, labels: {topology.kubernetes.io/zone: c}, taints: [{key: team, effect: NoSchedule}]}], scheduler: stock, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 13m, cluster: c, create: {name: w0, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 13m, cluster: c, create: {name: w1, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 38m, cluster: c, scale: {name: w1, replicas: 14}}
- {at: 45m, cluster: c, rollout: {name: w1}}
- {at: 7m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 3, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 50%}}}
- {at: 18m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 50m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 11m, cluster: c, create: {name: w3, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 51m, cluster: c, scale: {name: w3, replicas: 1}}
- {at: 61m, cluster: c, scale: {name: w3, replicas: 11}}
- {at: 26m, offering: m8, cost: 0.12}
- {at: 792s, fault: {kind: zoneDown, for: 4m, zone: a}}
- {at: 1502s, cluster: c, fault: {kind: nodesCordoned, for: 4m, count: 3}}
- {at: 1115s, cluster: c, fault: {kind: nodesNotReady, for: 25m, count: 2}}
- {at: 0s, cluster: c, create: {name: filler, kind: Job, replicas: 3, duration: 23m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 3500m, memory: 7000Mi}}}]}}}}
