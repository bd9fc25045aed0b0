# A protected one-GPU job arrives 20 seconds after an eight-GPU job has ended; it must get a node for 0.75 an hour, not hold the empty one for 55 an hour for a day.
# expect: costPerHour <= 1
# expect: costTotal <= 100
# expect: evictions == 0
until: 25h
offerings:
- {name: g4dn-2xlarge, allocatable: {cpu: 7910m, memory: 29636Mi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 9}]}
- {name: p5-48xlarge, allocatable: {cpu: 191450m, memory: 1938410Mi, nvidia.com/gpu: "8"}, cost: 55.04, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: large, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "120", nvidia.com/gpu: "8"}, limits: {nvidia.com/gpu: "8"}}}]}}}}
- {at: 1h, cluster: c, delete: {name: large}}
- {at: 1h20s, cluster: c, create: {name: small, replicas: 1, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
