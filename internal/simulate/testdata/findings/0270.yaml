# The successor of a pod that prefers a spread over zones does not leave its zone without a pod.
# property: safety
# finding: narrowed
seed: 270
until: 220m
policy: {replacement: {expireAfter: 80m}}
offerings:
- {name: m4, cost: 0.181, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.421, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.769, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 16s, register: 27s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 30s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 11m, cluster: c, create: {name: w0, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 40m, cluster: c, scale: {name: w0, replicas: 5}}
- {at: 11m, cluster: c, create: {name: w1, kind: Deployment, replicas: 13, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 30m, cluster: c, scale: {name: w1, replicas: 9}}
- {at: 1m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 8m, cluster: c, create: {name: w3, kind: Deployment, replicas: 14, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w3}}}}]}}}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w3}, spec: {selector: {matchLabels: {app: w3}}, maxUnavailable: 1}}}
- {at: 47m, cluster: c, rollout: {name: w3}}
- {at: 0m, cluster: c, create: {name: w4, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w4}, spec: {selector: {matchLabels: {app: w4}}, minAvailable: 1}}}
- {at: 72m, offering: m8, cost: 0.12}
- {at: 729s, fault: {kind: zoneDown, for: 12m, zone: a}}
- {at: 116s, cluster: c, fault: {kind: linkDown, for: 10s}}
- {at: 473s, fault: {kind: stateLost}}
- {at: 2562s, cluster: c, fault: {kind: secondCluster, for: 45s}}
