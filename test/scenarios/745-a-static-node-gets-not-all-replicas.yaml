# A static node without a zone gets room for all three replicas of a service. One machine stays as the second node.
# expect: clusters.stock.nodes == 1
# expect: clusters.drover.nodes == 1
# expect: clusters.stock.launches == 3
# expect: clusters.drover.launches == 3
# expect: pending == 0
# expect: actionsInLastHalf == 0
until: 12h
offerings:
- {name: m-2, cost: 0.1, allocatable: {cpu: "2", memory: 8Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}, staticNodes: [{count: 1, allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}]}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}, staticNodes: [{count: 1, allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}]}
events:
- {at: 0s, cluster: stock, create: &e0 {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 10m, cluster: stock, create: &e1 {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1500m"}}}]}}}}
- {at: 10m, cluster: drover, create: *e1}
- {at: 1h, cluster: stock, delete: &e2 {name: batch}}
- {at: 1h, cluster: drover, delete: *e2}
