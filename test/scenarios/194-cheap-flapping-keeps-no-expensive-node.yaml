# A nine-cent node is reclaimed and needed again; that must not keep an unrelated, empty node for 55 an hour much longer than the configured five minutes.
# expect: costTotal <= 40
until: 3h
policy: {consolidationDelay: 5m}
offerings:
- {name: m6a-large, allocatable: {cpu: 1930m, memory: 6903Mi}, cost: 0.0864, domains: [{name: a, stock: 9}]}
- {name: p5-48xlarge, taints: [{key: gpu, effect: NoSchedule}], allocatable: {cpu: 191450m, memory: 1938410Mi, nvidia.com/gpu: "8"}, cost: 55.04, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 1500m}}}]}}}}
- {at: 5m, cluster: c, scale: {name: web, replicas: 3}}
- {at: 18m, cluster: c, scale: {name: web, replicas: 4}}
- {at: 20m, cluster: c, create: {name: train, replicas: 1, template: {spec: {tolerations: [{key: gpu, operator: Exists}], containers: [{name: c, resources: {requests: {cpu: "120", nvidia.com/gpu: "8"}, limits: {nvidia.com/gpu: "8"}}}]}}}}
- {at: 50m, cluster: c, delete: {name: train}}
