# property: safety
# finding: 2-budget
seed: 101186
until: 220m
offerings:
- {allocatable: {cpu: "4", memory: 16Gi}, cost: 0.191, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4, template: old}
- {allocatable: {cpu: "16", memory: 64Gi}, cost: 0.823, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m16, template: old}
nodes:
- {launch: 27s, offering: "", register: 41s, startupTaints: [{effect: NoSchedule, key: starting}], usable: 15s}
clusters:
- {id: c, scheduler: stock}
events:
- {at: 8m, cluster: c, create: {name: w0, replicas: 11, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 10m, cluster: c, create: {name: w1, replicas: 9, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
- {at: 7m, cluster: c, create: {name: w2, replicas: 8, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: w2}}, maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 52m, cluster: c, scale: {name: w2}}
- {at: 49m, cluster: c, rollout: {name: w2}}
- {at: 5m, cluster: c, create: {duration: 50m, kind: Job, name: w3, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}, labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6000Mi}}}]}}}}
- {at: 52m, offering: m4, template: new}
- {at: 3125s, fault: {for: 25m, kind: stateUnwritable}}
- {at: 472s, cluster: c, fault: {for: 25m, kind: managerDown}}
