# property: outcomes
# finding: 2-budget
seed: 50654
until: 220m
policy: {}
offerings:
- {name: m4, template: old, cost: 0.195, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m8, template: old, cost: 0.377, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, template: old, cost: 0.730, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
nodes: [{offering: '', rejects: {class: rejected}, launch: 23s, register: 77s, usable: 15s, startupTaints: [{key: starting, effect: NoSchedule}]}]
clusters:
- {id: c, scheduler: stock, pods: {start: 5s, stop: 2s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}]}
events:
- {at: 6m, cluster: c, create: {name: w0, kind: Job, replicas: 3, duration: 28m, template: {metadata: {labels: {app: w0}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 13m, cluster: c, create: {name: w1, kind: Job, replicas: 1, duration: 25m, template: {metadata: {labels: {app: w1}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 12m, cluster: c, create: {name: w2, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 0s, cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w2}, spec: {selector: {matchLabels: {app: w2}}, maxUnavailable: 1}}}
- {at: 50m, cluster: c, scale: {name: w2, replicas: 10}}
- {at: 60m, cluster: c, rollout: {name: w2}}
- {at: 7m, cluster: c, create: {name: w3, kind: Job, replicas: 7, duration: 55m, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 52m, offering: m4, template: new}
- {at: 52m, offering: m8, template: new}
- {at: 52m, offering: m16, template: new}
- {at: 2232s, cluster: c, fault: {kind: messagesLate, for: 12m, delay: 3s}}
- {at: 2928s, cluster: c, fault: {kind: messagesLate, for: 12m, delay: 90s}}
- {at: 744s, cluster: c, fault: {kind: messagesLost, for: 10s, percent: 30}}
- {at: 2788s, fault: {kind: zoneDown, for: 10s, zone: b}}
- {at: 2876s, cluster: c, fault: {kind: podsCrash, for: 25m}}
- {at: 0s, cluster: c, fault: {kind: volumesLate, for: 25m}}
- {at: 2363s, cluster: c, fault: {kind: podsCrash, for: 25m}}
- {at: 8m, cluster: c, create: {name: rejected0, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2100m, memory: 4200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected0}}
- {at: 0m, cluster: c, create: {name: rejected1, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2200m, memory: 4400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected1}}
- {at: 4m, cluster: c, create: {name: rejected2, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2300m, memory: 4600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected2}}
- {at: 6m, cluster: c, create: {name: rejected3, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2400m, memory: 4800Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected3}}
- {at: 8m, cluster: c, create: {name: rejected4, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5000Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected4}}
- {at: 9m, cluster: c, create: {name: rejected5, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2600m, memory: 5200Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected5}}
- {at: 7m, cluster: c, create: {name: rejected6, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2700m, memory: 5400Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected6}}
- {at: 4m, cluster: c, create: {name: rejected7, template: {metadata: {labels: {class: rejected}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2800m, memory: 5600Mi}}}]}}}}
- {at: 90m, cluster: c, delete: {name: rejected7}}
