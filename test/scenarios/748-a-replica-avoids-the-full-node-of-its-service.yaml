# drover-scheduler prefers full nodes, but gives the second replica of a service the other node. That node then stays.
# expect: nodes == 2
# expect: launches == 2
# expect: evictions == 0
until: 3h
offerings:
- {name: m-8, cost: 0.34, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: c, scheduler: drover}
events:
- {at: 0s, cluster: c, create: {name: large, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "7", memory: 28Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: ends, template: {metadata: {labels: {app: ends}}, spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 5m, cluster: c, delete: {name: ends}}
- {at: 5m, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
