# A filter that Drover does not know rejects the pod on the cheapest offering, in each zone. With kube-scheduler, the autoscaler has to
# try another offering.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 150
seed: 1
until: 20m
offerings:
- {name: m4, allocatable: {cpu: 3920m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16, allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}, {offering: m4, launch: 30s, register: 20s, rejects: {app: web}}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
