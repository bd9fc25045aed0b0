# With the chart's scoring, MostAllocated, two small pods of different services join the fuller node. So a large pod runs at once on the empty one.
# expect: launches == 2
until: 20m
policy: {disableReclaim: true}
offerings:
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: stays, replicas: 1, template: &large {spec: {containers: [{name: c, resources: {requests: {cpu: "6", memory: 24Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: ends, replicas: 1, template: *large}}
- {at: 5m, cluster: c, delete: {name: ends}}
- {at: 6m, cluster: c, create: {name: small, replicas: 1, template: &small {spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 4Gi}}}]}}}}
- {at: 6m, cluster: c, create: {name: other, replicas: 1, template: *small}}
- {at: 7m, cluster: c, create: {name: whole, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "8", memory: 32Gi}}}]}}}}
