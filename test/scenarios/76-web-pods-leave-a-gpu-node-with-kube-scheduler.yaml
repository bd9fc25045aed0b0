# A GPU job ends, and leaves pods of three sizes on its node. They would fill two cheap nodes exactly, which kube-scheduler may not
# achieve. They have to move anyway, with a spare node.
# expect: offerings.g4 == 0
# expect: costPerHour <= 1.6
# expect: evictions == 12
# expect: pending == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: c8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 100}]}
- {name: c16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.75, domains: [{name: a, stock: 100}]}
- {name: g4, allocatable: {cpu: "32", memory: 128Gi, nvidia.com/gpu: "4"}, cost: 6, domains: [{name: a, stock: 100}]}
clusters: [{id: a, scheduler: stock}]
events:
- {at: 0s, cluster: a, create: {name: train, kind: Job, duration: 30m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1", nvidia.com/gpu: "4"}, limits: {nvidia.com/gpu: "4"}}}]}}}}
- {at: 5m, cluster: a, create: {name: large, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 5m, cluster: a, create: {name: medium, replicas: 6, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 5m, cluster: a, create: {name: small, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
