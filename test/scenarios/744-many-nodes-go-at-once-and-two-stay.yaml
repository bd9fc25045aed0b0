# A service runs on eight nodes, and a budget lets all of them drain at once. One node would hold it. Two stay, and nothing is launched.
# expect: clusters.stock.nodes == 2
# expect: clusters.drover.nodes == 2
# expect: clusters.stock.launches == 8
# expect: clusters.drover.launches == 8
# expect: clusters.stock.evictions == 6
# expect: clusters.drover.evictions == 6
# expect: pending == 0
# expect: actionsInLastHalf == 0
until: 12h
policy: {disruptionBudgets: [{nodes: 100%}]}
offerings:
- {name: m-8, cost: 0.34, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: stock, create: &e0 {name: batch, replicas: 8, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "7200m"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 10m, cluster: stock, create: &e1 {name: web, replicas: 8, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "800m"}}}]}}}}
- {at: 10m, cluster: drover, create: *e1}
- {at: 1h, cluster: stock, delete: &e2 {name: batch}}
- {at: 1h, cluster: drover, delete: *e2}
