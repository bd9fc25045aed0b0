# The two nodes of a service are little used. They get no taint, which would send all pods of a rollout to one node. Nor does a
# scale-down empty one.
# expect: clusters.stock.nodes == 2
# expect: clusters.drover.nodes == 2
# expect: clusters.stock.launches == 2
# expect: clusters.drover.launches == 2
# expect: clusters.stock.evictions == 0
# expect: clusters.drover.evictions == 0
# expect: pending == 0
# expect: actionsInLastHalf == 0
until: 6h
offerings:
- {name: m-8, cost: 0.34, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: stock, create: &e0 {name: batch, replicas: 2, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 10m, cluster: stock, create: &e1 {name: web, replicas: 4, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 10m, cluster: drover, create: *e1}
- {at: 20m, cluster: stock, delete: &e2 {name: batch}}
- {at: 20m, cluster: drover, delete: *e2}
- {at: 1h, cluster: stock, rollout: &e3 {name: web}}
- {at: 1h, cluster: drover, rollout: *e3}
- {at: 2h, cluster: stock, scale: &e4 {name: web, replicas: 2}}
- {at: 2h, cluster: drover, scale: *e4}
