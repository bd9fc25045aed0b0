# Only services with several replicas keep a second node. Two only replicas with equal pods, and a Job that may be evicted, end on one node.
# expect: clusters.stock.nodes == 1
# expect: clusters.drover.nodes == 1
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
- {at: 0s, cluster: stock, create: &e0 {name: batch, replicas: 4, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: drover, create: *e0}
- {at: 10m, cluster: stock, create: &e1 {name: first, replicas: 1, template: {metadata: {labels: {app: first}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 10m, cluster: drover, create: *e1}
- {at: 10m, cluster: stock, create: &e2 {name: second, replicas: 1, template: {metadata: {labels: {app: second}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 10m, cluster: drover, create: *e2}
- {at: 10m, cluster: stock, create: &e3 {name: job, kind: Job, replicas: 2, duration: 24h, template: {metadata: {annotations: {fleet.lucy.sh/eviction-weight: "1"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: 900m}}}]}}}}
- {at: 10m, cluster: drover, create: *e3}
- {at: 1h, cluster: stock, delete: &e4 {name: batch}}
- {at: 1h, cluster: drover, delete: *e4}
