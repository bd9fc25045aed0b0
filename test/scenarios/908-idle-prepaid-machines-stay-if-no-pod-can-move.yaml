# A service has billed machines, and its pods must not be evicted. The other cluster gives up one idle machine for it, and keeps the rest.
# expect: pending == 0
# expect: clusters.batch.offerings.reserved >= 3
# expect: offerings.on-demand == 4
until: 3h
offerings:
- {name: reserved, cost: 55, prepaid: true, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: [{name: a, stock: 4}]}
- {name: on-demand, cost: 55, allocatable: *node, domains: [{name: a, stock: 16}]}
nodes: [{offering: "", launch: 20s, register: 100s}]
clusters: [{id: batch}, {id: shop}]
events:
- {cluster: batch, create: {name: train, kind: Job, duration: 1h, replicas: 4, template: {spec: &pod {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {at: 10m, cluster: shop, create: {name: serve, replicas: 4, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: *pod}}}
