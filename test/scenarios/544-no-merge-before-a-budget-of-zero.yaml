# A budget of 0 begins just after a merge would have launched its nodes. They would stay empty for hours.
# expect: launches == 30
# expect: emptyNodes == 0
seed: 1
until: 2h
policy: {disruptionBudgets: [{nodes: 100%}, {nodes: 0, schedule: "16 0 * * *", duration: 8h}]}
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 8Gi}, cost: 0.096, domains: &zones [{name: a, stock: 300}, {name: b, stock: 300}, {name: c, stock: 300}]}
- {name: m-4, allocatable: {cpu: 3900m, memory: 16Gi}, cost: 0.192, domains: *zones}
- {name: m-8, allocatable: {cpu: 7900m, memory: 32Gi}, cost: 0.384, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: s0, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s0}}, spec: {containers: &pod [{name: c, resources: {requests: {cpu: "1"}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}}}}}
- {at: 20s, cluster: c, create: {name: s1, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s1}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}}]}}}}}}
- {at: 40s, cluster: c, create: {name: s2, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s2}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}}}}}
- {at: 60s, cluster: c, create: {name: s3, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s3}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 80s, cluster: c, create: {name: s4, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s4}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 100s, cluster: c, create: {name: s5, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s5}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 120s, cluster: c, create: {name: s6, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s6}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s6}}}]}}}}}}
- {at: 140s, cluster: c, create: {name: s7, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s7}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s7}}}]}}}}}}
- {at: 160s, cluster: c, create: {name: s8, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s8}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s8}}}]}}}}}}
- {at: 180s, cluster: c, create: {name: s9, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s9}}, spec: {containers: *pod,
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s9}}}]}}}}}}
