# property: safety
# finding: 3-placeless
seed: 1
until: 30m
policy: {replacement: {expireAfter: 24m30s}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 200}]}
- {name: m16, cost: 0.8, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock, pods: {start: 4m, stop: 2s}}]
events:
- {at: 0s, cluster: c, create: {name: big, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 2m, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}],
    topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 15m, cluster: c, delete: {name: big}}
