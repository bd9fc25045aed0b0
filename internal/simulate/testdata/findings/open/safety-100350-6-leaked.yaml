# property: safety
# finding: 6-leaked
seed: 100350
until: 220m
offerings:
- {allocatable: {cpu: "4", memory: 16Gi}, cost: 0.205, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4, template: old}
nodes:
- {launch: 14s, offering: "", register: 71s}
clusters:
- {id: c, scheduler: stock, staticNodes: [{allocatable: {cpu: "16", memory: 8Gi, pods: "110"}, count: 2, labels: {topology.kubernetes.io/zone: b}}, {allocatable: {cpu: "4", memory: 32Gi, pods: "110"}, count: 2, labels: {topology.kubernetes.io/zone: c}}]}
events:
- {at: 11m, cluster: c, create: {name: w0, replicas: 12, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 7m, cluster: c, create: {name: w1, replicas: 9, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 3m, cluster: c, create: {name: w2, replicas: 4, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}, labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 1814s, fault: {kind: stateLost}}
- {at: 38s, fault: {kind: zoneDown, zone: a}}
- {at: 0s, cluster: c, create: {duration: 31m, kind: Job, name: filler, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 3500m, memory: 7000Mi}}}]}}}}
