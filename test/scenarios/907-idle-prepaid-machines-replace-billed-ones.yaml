# A service has billed machines, because a Job of another cluster has all prepaid ones. When the Job ends, that cluster gives up two of them.
# expect: pending == 0
# expect: clusters.shop.offerings.reserved == 2
# expect: clusters.batch.offerings.reserved == 2
# expect: offerings.on-demand == 0
# expect: actionsInLastHalf == 0
until: 6h
offerings:
- {name: reserved, cost: 55, prepaid: true, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: [{name: a, stock: 4}]}
- {name: on-demand, cost: 55, allocatable: *node, domains: [{name: a, stock: 16}]}
nodes: [{offering: "", launch: 20s, register: 100s}]
clusters: [{id: batch}, {id: shop}]
events:
- {cluster: batch, create: {name: train, kind: Job, duration: 1h, replicas: 4, template: &pod {metadata: {labels: {app: train}}, spec: {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {at: 10m, cluster: shop, create: {name: serve, replicas: 2, template: *pod}}
