# property: safety
# finding: narrowed
seed: 4747
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {name: m4, cost: 0.201, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.420, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.847, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 11s, register: 65s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 5s, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 3m, cluster: c, create: {name: w0, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 50%}}}
- {at: 14m, cluster: c, create: {name: w1, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w1}}}}]}}}}}}
- {at: 8m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 0}}}
- {at: 39m, cluster: c, scale: {name: w2, replicas: 1}}
- {at: 0m, cluster: c, create: {name: w3, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w3}}}}]}}}}}}
- {at: 24m, cluster: c, scale: {name: w3, replicas: 11}}
- {at: 10m, cluster: c, create: {name: w4, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 9m, cluster: c, create: {name: w5, kind: StatefulSet, replicas: 5, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w5}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w5}}}}]}}}}}}
- {at: 17m, cluster: c, scale: {name: w5, replicas: 2}}
- {at: 47m, offering: m8, cost: 0.12}
- {at: 631s, fault: {kind: stateUnwritable, for: 10s}}
- {at: 1494s, fault: {kind: autoscalerDown, for: 25m}}
