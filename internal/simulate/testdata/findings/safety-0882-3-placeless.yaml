# property: safety
# finding: 3-placeless
seed: 882
until: 220m
offerings:
- {allocatable: {cpu: "4", memory: 16Gi}, cost: 0.197, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4, template: old}
nodes:
- {launch: 12s, offering: "", register: 56s, startupTaints: [{effect: NoSchedule, key: starting}], usable: 15s}
clusters:
- {id: c, pods: {start: 5s, stop: 90s}, scheduler: stock}
events:
- {at: 2m, cluster: c, create: {name: w0, replicas: 2, template: {metadata: {labels: {app: w0}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{labelSelector: {matchLabels: {app: w0}}, topologyKey: kubernetes.io/hostname}]}}, containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 18m, cluster: c, rollout: {name: w0}}
- {at: 18m, offering: m4, template: new}
