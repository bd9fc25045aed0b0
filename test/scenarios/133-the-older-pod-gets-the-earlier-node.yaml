# A second cache pod is created shortly before the node of the first one is Ready. kube-scheduler then clears the nomination of the first
# one. It still has to get that node.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: cache, replicas: 1, template: {metadata: {labels: {app: cache}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 43s, cluster: c, scale: {name: cache, replicas: 2}}
