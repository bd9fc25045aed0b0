# property: outcomes
# finding: 4-tainted
seed: 376
until: 220m
policy: {}
offerings:
- {name: m4, template: old, cost: 0.209, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, template: old, cost: 0.427, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, template: old, cost: 0.801, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 11s, register: 76s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 2m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 7m, cluster: c, create: {name: w0, kind: Deployment, replicas: 10, strategy: Recreate, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 61m, cluster: c, rollout: {name: w0}}
- {at: 10m, cluster: c, create: {name: w1, kind: Job, replicas: 8, duration: 34m, template: {metadata: {labels: {app: w1}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 5m, cluster: c, create: {name: w2, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 54m, cluster: c, scale: {name: w2, replicas: 9}}
- {at: 53m, cluster: c, rollout: {name: w2}}
- {at: 1m, cluster: c, create: {name: w3, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w3}}}]}}}}
- {at: 11m, cluster: c, create: {name: w4, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 27m, offering: m8, cost: 0.12}
- {at: 980s, cluster: c, fault: {kind: secondCluster, for: 45s}}
- {at: 3262s, fault: {kind: zoneDown, for: 25m, zone: b}}
- {at: 680s, cluster: c, fault: {kind: messagesLost, for: 10s, percent: 92}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 25m}}
- {at: 7m, cluster: c, create: {name: rejected0, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2100m, memory: 4200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected0}}
- {at: 5m, cluster: c, create: {name: rejected1, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2200m, memory: 4400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected1}}
- {at: 3m, cluster: c, create: {name: rejected2, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2300m, memory: 4600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected2}}
- {at: 0m, cluster: c, create: {name: rejected3, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2400m, memory: 4800Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected3}}
- {at: 7m, cluster: c, create: {name: rejected4, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5000Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected4}}
- {at: 8m, cluster: c, create: {name: rejected5, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2600m, memory: 5200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected5}}
- {at: 7m, cluster: c, create: {name: rejected6, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2700m, memory: 5400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected6}}
- {at: 0m, cluster: c, create: {name: rejected7, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2800m, memory: 5600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected7}}
