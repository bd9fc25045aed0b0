# property: safety
# finding: 3-placeless
seed: 960
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.209, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.382, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.742, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 38s, register: 62s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 14m, cluster: c, create: {name: w0, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 42m, cluster: c, rollout: {name: w0}}
- {at: 50m, cluster: c, rollout: {name: w0}}
- {at: 2m, cluster: c, create: {name: w1, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 9m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 13m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 34m, cluster: c, scale: {name: w3, replicas: 4}}
- {at: 47m, cluster: c, scale: {name: w3, replicas: 4}}
- {at: 16m, offering: m4, template: new}
- {at: 16m, offering: m8, template: new}
- {at: 16m, offering: m16, template: new}
- {at: 53m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 3284s, fault: {kind: stateLost}}
- {at: 1010s, fault: {kind: stateLost}}
- {at: 1674s, cluster: c, fault: {kind: linkDown, for: 12m}}
