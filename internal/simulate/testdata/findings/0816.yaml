# property: safety
# finding: narrowed
seed: 816
until: 220m
policy: {replacement: {expireAfter: 60m}, evictionPrice: 0.001}
offerings:
- {name: m4, cost: 0.211, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, cost: 0.421, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, cost: 0.721, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', launch: 32s, register: 60s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 30s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 11m, cluster: c, create: {name: w0, kind: Deployment, replicas: 9, strategy: Recreate, template: {metadata: {labels: {app: w0}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 2m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 1, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w1}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w1}, spec: {selector: {matchLabels: {app: w1}}, maxUnavailable: 1}}}
- {at: 59m, cluster: c, scale: {name: w1, replicas: 4}}
- {at: 9m, cluster: c, create: {name: w2, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}]}}}}
- {at: 28m, cluster: c, scale: {name: w2, replicas: 14}}
- {at: 55m, cluster: c, scale: {name: w2, replicas: 7}}
- {at: 11m, cluster: c, create: {name: w3, kind: Deployment, replicas: 13, strategy: Recreate, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 52m, cluster: c, rollout: {name: w3}}
- {at: 41m, cluster: c, scale: {name: w3, replicas: 14}}
- {at: 2m, cluster: c, create: {name: w4, kind: StatefulSet, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w4}}}]}}}}
- {at: 33m, cluster: c, rollout: {name: w4}}
- {at: 10m, cluster: c, create: {name: w5, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 45m, cluster: c, scale: {name: w5, replicas: 4}}
- {at: 65m, offering: m4, cost: 0.12}
- {at: 1988s, cluster: c, fault: {kind: messagesLate, for: 25m, delay: 3s}}
- {at: 145s, cluster: c, fault: {kind: managerDown, for: 25m}}
- {at: 2220s, cluster: c, fault: {kind: secondManager, for: 25m}}
- {at: 181s, fault: {kind: stateUnwritable, for: 10s}}
