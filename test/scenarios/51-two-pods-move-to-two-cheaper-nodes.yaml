# Two of four pods end. If two cheaper nodes are launched for the others, these pods have to move there. A manager that puts the CPU pod
# on the GPU node in its own check would refuse the drain, and the launches would repeat.
# expect: launches <= 4
# expect: actionsInLastHalf == 0
# expect: costPerHour <= 3.4 or launches == 2
until: 24h
offerings:
- {name: m6a-4xlarge, allocatable: {cpu: 15890m, memory: 57691Mi}, cost: 0.6912, domains: [{name: a, stock: 99}]}
- {name: m6a-8xlarge, allocatable: {cpu: 31850m, memory: 118312Mi}, cost: 1.3824, domains: [{name: a, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47810m, memory: 178933Mi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31850m, memory: 118312Mi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: job0, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 16384Mi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 0s, cluster: c, create: {name: job1, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12", memory: 57344Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: job2, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "16", memory: 65536Mi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 0s, cluster: c, create: {name: job3, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "24", memory: 65536Mi}}}]}}}}
- {at: 10m, cluster: c, delete: {name: job0}}
- {at: 10m, cluster: c, delete: {name: job1}}
