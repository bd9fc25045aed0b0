# A new service without a rule starts on one node. That node is replaced by one node, too.
# expect: clusters.stock.nodes == 1
# expect: clusters.drover.nodes == 1
# expect: clusters.stock.launches == 2
# expect: clusters.drover.launches == 2
# expect: pending == 0
# expect: outageSeconds == 0
until: 3h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: m-2, cost: 0.1, allocatable: {cpu: "2", memory: 8Gi}, domains: [{name: a, stock: 100}]}
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: stock, scheduler: stock, pods: {start: 15s, stop: 15s}}
- {id: drover, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: stock, create: &e0 {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
