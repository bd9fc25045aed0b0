# property: outcomes
# finding: 2-budget
seed: 8149
until: 220m
policy: {}
offerings:
- {name: m4, template: old, cost: 0.180, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.389, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.721, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 29s, register: 56s}]
clusters:
- {id: c, scheduler: drover, pods: {start: 2m, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 8m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 5, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w0}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 8m, cluster: c, create: {name: w1, kind: Job, replicas: 3, duration: 26m, template: {metadata: {labels: {app: w1}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 5m, cluster: c, create: {name: w2, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 10m, cluster: c, create: {name: w3, kind: Job, replicas: 7, duration: 65m, template: {metadata: {labels: {app: w3}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 8m, cluster: c, create: {name: w4, kind: Job, replicas: 2, duration: 24m, template: {metadata: {labels: {app: w4}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 51m, offering: m8, cost: 0.12}
- {at: 671s, cluster: c, fault: {kind: secondManager, for: 4m}}
- {at: 2788s, fault: {kind: stateUnwritable, for: 12m}}
- {at: 540s, cluster: c, fault: {kind: managerDown, for: 4m}}
- {at: 342s, cluster: c, fault: {kind: podsCrash, for: 4m}}
- {at: 3544s, cluster: c, fault: {kind: nodesOpened, for: 15m}}
- {at: 5m, cluster: c, create: {name: rejected0, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2100m, memory: 4200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected0}}
- {at: 3m, cluster: c, create: {name: rejected1, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2200m, memory: 4400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected1}}
- {at: 8m, cluster: c, create: {name: rejected2, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2300m, memory: 4600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected2}}
- {at: 7m, cluster: c, create: {name: rejected3, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2400m, memory: 4800Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected3}}
- {at: 9m, cluster: c, create: {name: rejected4, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5000Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected4}}
- {at: 6m, cluster: c, create: {name: rejected5, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2600m, memory: 5200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected5}}
- {at: 9m, cluster: c, create: {name: rejected6, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2700m, memory: 5400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected6}}
- {at: 6m, cluster: c, create: {name: rejected7, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2800m, memory: 5600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected7}}
