# Small pods that cannot be moved use an empty large node if together they are worth it.
# expect: pending == 0
# expect: launches == 1
# expect: timeToBound.p50 <= 5
until: 2h
offerings:
- {name: g4dn-2xlarge, allocatable: {cpu: 7910m, memory: 29636Mi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 9}]}
- {name: p5-48xlarge, allocatable: {cpu: 191450m, memory: 1938410Mi, nvidia.com/gpu: "8"}, cost: 9, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: large, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "120", nvidia.com/gpu: "8"}, limits: {nvidia.com/gpu: "8"}}}]}}}}
- {at: 1h, cluster: c, delete: {name: large}}
- {at: 1h20s, cluster: c, create: {name: small, replicas: 8, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
