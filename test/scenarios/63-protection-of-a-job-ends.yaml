# A job has do-not-disrupt for 12 hours. After ten hours a cheaper node would do. It is launched once, when the protection has ended.
# expect: evictions == 1
# expect: launches == 2
# expect: costPerHour <= 0.76
until: 12h10m
offerings:
- {name: g4dn-2xlarge, allocatable: {cpu: 7910m, memory: 29636Mi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 9}]}
- {name: g4dn-4xlarge, allocatable: {cpu: 15890m, memory: 59946Mi, nvidia.com/gpu: "1"}, cost: 1.204, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: train, replicas: 1, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 12h}}, spec: {containers: [{name: c, resources: {requests: {cpu: "6", nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 0s, cluster: c, create: {name: side, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 10h, cluster: c, delete: {name: side}}
