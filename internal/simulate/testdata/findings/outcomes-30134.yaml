# property: outcomes
# finding: 2-budget
seed: 30134
until: 220m
policy: {}
offerings:
- {name: m4, template: old, cost: 0.181, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, template: old, cost: 0.436, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.863, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 30s, register: 72s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 4m, stop: 30s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 1m, cluster: c, create: {name: w0, kind: Deployment, replicas: 11, strategy: Recreate, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w0}, spec: {selector: {matchLabels: {app: w0}}, maxUnavailable: 1}}}
- {at: 53m, cluster: c, scale: {name: w0, replicas: 14}}
- {at: 5m, cluster: c, create: {name: w1, kind: Job, replicas: 6, duration: 40m, template: {metadata: {labels: {app: w1}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 13m, cluster: c, create: {name: w2, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w1}}}]}}}}}}
- {at: 19m, cluster: c, scale: {name: w2, replicas: 2}}
- {at: 55m, offering: m4, template: new}
- {at: 55m, offering: m8, template: new}
- {at: 55m, offering: m16, template: new}
- {at: 57m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}}
- {at: 91s, cluster: c, fault: {kind: messagesLate, for: 25m, delay: 90s}}
- {at: 4m, cluster: c, create: {name: zonal, replicas: 2, template: {metadata: {labels: {app: zonal}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: zonal}}}]}}}}}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 25m}}
- {at: 0m, cluster: c, create: {name: rejected0, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2100m, memory: 4200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected0}}
- {at: 4m, cluster: c, create: {name: rejected1, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2200m, memory: 4400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected1}}
- {at: 9m, cluster: c, create: {name: rejected2, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2300m, memory: 4600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected2}}
- {at: 6m, cluster: c, create: {name: rejected3, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2400m, memory: 4800Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected3}}
- {at: 4m, cluster: c, create: {name: rejected4, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5000Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected4}}
- {at: 2m, cluster: c, create: {name: rejected5, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2600m, memory: 5200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected5}}
- {at: 8m, cluster: c, create: {name: rejected6, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2700m, memory: 5400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected6}}
- {at: 2m, cluster: c, create: {name: rejected7, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2800m, memory: 5600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected7}}
