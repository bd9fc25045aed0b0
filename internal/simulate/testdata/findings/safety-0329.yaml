# property: safety
# finding: 3-placeless
seed: 329
until: 220m
policy: {replacement: {expireAfter: 80m}, evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.203, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.408, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.787, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 22s, register: 53s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 10m, cluster: c, create: {name: w0, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 2m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 13m, cluster: c, create: {name: w2, kind: Deployment, replicas: 12, strategy: Recreate, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 9m, cluster: c, create: {name: w3, kind: Job, replicas: 7, duration: 86m, template: {metadata: {labels: {app: w3}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 1397s, cluster: c, fault: {kind: linkDown, for: 12m}}
- {at: 841s, cluster: c, fault: {kind: managerDown, for: 10s}}
- {at: 1521s, fault: {kind: providerFails, for: 25m}}
- {at: 578s, cluster: c, fault: {kind: managerDown, for: 45s}}
