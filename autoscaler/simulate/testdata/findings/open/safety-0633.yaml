# property: safety
# finding: narrowed
seed: 633
until: 220m
policy: {evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.202, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.384, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.767, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 31s, register: 71s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: drover, pods: {start: 4m, stop: 90s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 3m, cluster: c, create: {name: w0, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 56m, cluster: c, scale: {name: w0, replicas: 11}}
- {at: 11m, cluster: c, create: {name: w1, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 1}}}
- {at: 60m, cluster: c, scale: {name: w1, replicas: 13}}
- {at: 34m, cluster: c, scale: {name: w1, replicas: 5}}
- {at: 5m, cluster: c, create: {name: w2, kind: Deployment, replicas: 11, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 61m, cluster: c, rollout: {name: w2}}
- {at: 40m, cluster: c, scale: {name: w2, replicas: 5}}
- {at: 32m, offering: m4, template: new}
- {at: 32m, offering: m8, template: new}
- {at: 32m, offering: m16, template: new}
- {at: 24m, offering: m8, cost: 0.12}
- {at: 3423s, fault: {kind: stateLost}}
- {at: 3385s, cluster: c, fault: {kind: managerDown, for: 10s}}
