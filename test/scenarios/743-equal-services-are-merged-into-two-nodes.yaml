# Three services with equal pods have two replicas each, on six nodes. One new node would hold them all. They get two, and each pod moves once.
# expect: clusters.stock.nodes == 2
# expect: clusters.drover.nodes == 2
# expect: clusters.stock.launches == 8
# expect: clusters.drover.launches == 8
# expect: clusters.stock.evictions == 6
# expect: clusters.drover.evictions == 6
# expect: pending == 0
until: 1h15m
offerings:
- {name: m-2, cost: 0.2, allocatable: {cpu: "2", memory: 8Gi}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 0}]}
- {name: m-8, cost: 0.25, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 0}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: stock, create: &e0 {name: a, replicas: 2, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1100m"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 0s, cluster: stock, create: &e1 {name: b, replicas: 2, template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1100m"}}}]}}}}
- {at: 0s, cluster: drover, create: *e1}
- {at: 0s, cluster: stock, create: &e2 {name: c, replicas: 2, template: {metadata: {labels: {app: c}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1100m"}}}]}}}}
- {at: 0s, cluster: drover, create: *e2}
- {at: 1h, offering: m-4, stock: {a: 100}}
- {at: 1h, offering: m-8, stock: {a: 100}}
