# A StatefulSet without a rule has two replicas on two nodes. Either node would hold both, and both nodes stay.
# expect: clusters.stock.nodes == 2
# expect: clusters.drover.nodes == 2
# expect: clusters.stock.launches == 2
# expect: clusters.drover.launches == 2
# expect: clusters.stock.evictions == 0
# expect: clusters.drover.evictions == 0
# expect: pending == 0
# expect: actionsInLastHalf == 0
until: 12h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: stock, create: &e0 {name: batch, replicas: 2, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 10m, cluster: stock, create: &e1 {name: db, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 10m, cluster: drover, create: *e1}
- {at: 1h, cluster: stock, delete: &e2 {name: batch}}
- {at: 1h, cluster: drover, delete: *e2}
