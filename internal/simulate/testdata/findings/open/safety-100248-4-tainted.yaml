# property: safety
# finding: 4-tainted
seed: 100248
until: 220m
offerings:
- {allocatable: {cpu: "4", memory: 16Gi}, cost: 0.219, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4, template: old}
nodes:
- {launch: 32s, offering: "", register: 76s}
clusters:
- {id: c, scheduler: stock}
events:
- {at: 9m, cluster: c, create: {name: w0, replicas: 10, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 2m, cluster: c, create: {name: w1, replicas: 9, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}, labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: w1}}, maxSkew: 2, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}]}}}}
- {at: 734s, fault: {kind: zoneDown, zone: a}}
- {at: 11m, cluster: c, create: {name: idle0, template: {metadata: {labels: {app: idle0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3500m, memory: 7000Mi}}}]}}}}
- {at: 8m, cluster: c, create: {name: idle1, template: {metadata: {labels: {app: idle1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3500m, memory: 7000Mi}}}]}}}}
