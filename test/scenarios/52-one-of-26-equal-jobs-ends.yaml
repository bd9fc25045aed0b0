# 26 equal GPU jobs have a node each. When the first ends after ten hours, its empty node has to go, and no other job may be evicted.
# expect: evictions == 0
# expect: nodes == 25
# expect: pending == 0
until: 11h
offerings:
- {name: g4dn-2xlarge, allocatable: {cpu: 7910m, memory: 29636Mi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: first, replicas: 1, template: &job {spec: {containers: [{name: c, resources: {requests: {cpu: "6", nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 5m, cluster: c, create: {name: others, replicas: 25, template: *job}}
- {at: 10h, cluster: c, delete: {name: first}}
