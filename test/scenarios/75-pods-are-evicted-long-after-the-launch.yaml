# A CPU pod and a GPU pod move to two new nodes, five minutes after these are Ready. The nodes' plans have to last until then, as the
# scheduler would prefer the GPU node for the CPU pod.
# expect: launches == 3
# expect: evictions == 2
# expect: costPerHour <= 3.6
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
policy: {consolidationDelay: 5m}
offerings:
- {name: gpu-64, allocatable: {cpu: "64", memory: 64Gi, nvidia.com/gpu: "1"}, cost: 6.4, domains: [{name: a, stock: 9}]}
- {name: gpu-8, allocatable: {cpu: "8", memory: 64Gi, nvidia.com/gpu: "1"}, cost: 2.0, domains: [{name: a, stock: 9}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 1.6, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "48"}}}]}}}}
- {at: 5m, cluster: c, create: {name: a-cpu, replicas: 1, template: {metadata: {labels: {app: a-cpu}}, spec: {containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {at: 5m, cluster: c, create: {name: b-gpu, replicas: 1, template: {metadata: {labels: {app: b-gpu}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 10m, cluster: c, delete: {name: batch}}
