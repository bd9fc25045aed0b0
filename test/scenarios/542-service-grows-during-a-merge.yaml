# Six services are merged onto four nodes. Their pods start slowly, so the drains take long. Meanwhile a service with a hard spread by host name
# doubles. Its new pods wait for one launch, and not for the drains.
# expect: pending == 0
# expect: timeToBound.max <= 55
# expect: evictions >= 40
# expect: excessEvictions == 0
seed: 1
until: 70m
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 8Gi}, cost: 0.096, domains: &zones [{name: a, stock: 300}, {name: b, stock: 300}, {name: c, stock: 300}]}
- {name: m-4, allocatable: {cpu: 3900m, memory: 16Gi}, cost: 0.192, domains: *zones}
- {name: m-8, allocatable: {cpu: 7900m, memory: 32Gi}, cost: 0.384, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters:
- {id: drover, scheduler: drover, pods: {start: 2m, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 2m, stop: 30s}}
events:
- {at: 0m, cluster: drover, create: {name: s0, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s0}}, spec: {containers: &pod [{name: c, resources: {requests: {cpu: "1"}}}],
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}]}}}}
- {at: 1m, cluster: drover, create: {name: s1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s1}}, spec: {containers: *pod,
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s1}}}]}}}}
- {at: 2m, cluster: drover, create: {name: s2, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s2}}, spec: {containers: *pod,
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s2}}}]}}}}
- {at: 3m, cluster: drover, create: {name: s3, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s3}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 4m, cluster: drover, create: {name: s4, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s4}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 5m, cluster: drover, create: {name: s5, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s5}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 15m30s, cluster: drover, scale: {name: s1, replicas: 8}}
- {at: 0m, cluster: stock, create: {name: s0, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s0}}, spec: {containers: *pod,
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}]}}}}
- {at: 1m, cluster: stock, create: {name: s1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s1}}, spec: {containers: *pod,
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s1}}}]}}}}
- {at: 2m, cluster: stock, create: {name: s2, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s2}}, spec: {containers: *pod,
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s2}}}]}}}}
- {at: 3m, cluster: stock, create: {name: s3, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s3}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 4m, cluster: stock, create: {name: s4, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s4}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 5m, cluster: stock, create: {name: s5, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s5}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 15m30s, cluster: stock, scale: {name: s1, replicas: 8}}
