# property: outcomes
# finding: 3-placeless
seed: 30598
until: 220m
policy: {replacement: {expireAfter: 120m}, evictionPrice: 0.001}
offerings:
- {name: m4, template: old, cost: 0.198, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, template: old, cost: 0.399, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, template: old, cost: 0.721, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 10s, register: 77s}]
clusters:
- {id: c, scheduler: stock, pods: {start: 4m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 10m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 2, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 0}}}
- {at: 7m, cluster: c, create: {name: w1, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w1}}}]}}}}}}
- {at: 46m, cluster: c, rollout: {name: w1}}
- {at: 64m, cluster: c, rollout: {name: w1}}
- {at: 11m, cluster: c, create: {name: w2, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w0}}}]}}}}}}
- {at: 40m, cluster: c, scale: {name: w2, replicas: 1}}
- {at: 8m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 1715s, fault: {kind: stateLost}}
- {at: 296s, fault: {kind: providerFails, for: 4m}}
- {at: 1398s, fault: {kind: zoneDown, for: 12m, zone: b}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 15m}}
- {at: 3604s, cluster: c, fault: {kind: podsCrash, for: 15m}}
- {at: 1645s, cluster: c, fault: {kind: podsRefused, for: 25m}}
- {at: 9m, cluster: c, create: {name: rejected0, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2100m, memory: 4200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected0}}
- {at: 4m, cluster: c, create: {name: rejected1, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2200m, memory: 4400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected1}}
- {at: 6m, cluster: c, create: {name: rejected2, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2300m, memory: 4600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected2}}
- {at: 6m, cluster: c, create: {name: rejected3, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2400m, memory: 4800Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected3}}
- {at: 8m, cluster: c, create: {name: rejected4, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5000Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected4}}
- {at: 9m, cluster: c, create: {name: rejected5, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2600m, memory: 5200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected5}}
- {at: 9m, cluster: c, create: {name: rejected6, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2700m, memory: 5400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected6}}
- {at: 6m, cluster: c, create: {name: rejected7, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2800m, memory: 5600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected7}}
