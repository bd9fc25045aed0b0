# A further service starts each minute, so savings wait. They do not wait for ever: the one pod leaves its large node.
# expect: offerings.large == 0
# expect: excessEvictions == 0
seed: 1
until: 20m
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 8Gi}, cost: 0.096, domains: &zones [{name: a, stock: 300}, {name: b, stock: 300}, {name: c, stock: 300}]}
- {name: m-4, allocatable: {cpu: 3900m, memory: 16Gi}, cost: 0.192, domains: *zones}
- {name: m-8, allocatable: {cpu: 7900m, memory: 32Gi}, cost: 0.384, domains: *zones}
- {name: large, allocatable: {cpu: "64", memory: 256Gi}, cost: 3, taints: [{key: batch, effect: NoSchedule}], domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: big, template: {spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: "60"}}}]}}}}
- {at: 0s, cluster: c, create: {name: small, template: {spec: {tolerations: [{key: batch, operator: Exists}], containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 3m, cluster: c, delete: {name: big}}
- {at: 0m, cluster: c, create: {name: s0, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s0}}, spec: {containers: &pod [{name: c, resources: {requests: {cpu: "1"}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}}}}}
- {at: 1m, cluster: c, create: {name: s1, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s1}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}}]}}}}}}
- {at: 2m, cluster: c, create: {name: s2, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s2}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}}}}}
- {at: 3m, cluster: c, create: {name: s3, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s3}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 4m, cluster: c, create: {name: s4, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s4}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 5m, cluster: c, create: {name: s5, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s5}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 6m, cluster: c, create: {name: s6, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s6}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s6}}}]}}}}}}
- {at: 7m, cluster: c, create: {name: s7, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s7}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s7}}}]}}}}}}
- {at: 8m, cluster: c, create: {name: s8, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s8}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s8}}}]}}}}}}
- {at: 9m, cluster: c, create: {name: s9, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s9}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s9}}}]}}}}}}
- {at: 10m, cluster: c, create: {name: s10, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s10}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s10}}}]}}}}}}
- {at: 11m, cluster: c, create: {name: s11, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s11}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s11}}}]}}}}}}
- {at: 12m, cluster: c, create: {name: s12, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s12}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s12}}}]}}}}}}
- {at: 13m, cluster: c, create: {name: s13, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s13}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s13}}}]}}}}}}
- {at: 14m, cluster: c, create: {name: s14, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s14}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s14}}}]}}}}}}
- {at: 15m, cluster: c, create: {name: s15, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s15}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s15}}}]}}}}}}
- {at: 16m, cluster: c, create: {name: s16, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s16}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s16}}}]}}}}}}
- {at: 17m, cluster: c, create: {name: s17, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s17}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s17}}}]}}}}}}
- {at: 18m, cluster: c, create: {name: s18, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s18}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s18}}}]}}}}}}
- {at: 19m, cluster: c, create: {name: s19, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s19}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s19}}}]}}}}}}
