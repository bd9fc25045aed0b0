# A service is left alone on a large node. Its namespace says that it is dear to move, so it stays. In the second cluster the weight falls
# after an hour in which nothing else changes, and the pod moves.
# expect: clusters.dear.launches == 1
# expect: clusters.dear.evictions == 0
# expect: clusters.falls.evictions == 1
# expect: clusters.falls.offerings.cpu-16 == 0
# expect: outageSeconds == 0
until: 3h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters:
- id: dear
  scheduler: drover
  objects: &dear [{apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {fleet.lucy.sh/eviction-weight: "10000"}}}]
- {id: falls, scheduler: drover, objects: *dear}
events:
- {at: 0s, cluster: dear, create: &cache {name: cache, namespace: shop, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: falls, create: *cache}
- {at: 0s, cluster: dear, create: &side {name: side, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 0s, cluster: falls, create: *side}
- {at: 10m, cluster: dear, delete: {name: side}}
- {at: 10m, cluster: falls, delete: {name: side}}
- {at: 1h, cluster: falls, apply: {apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {fleet.lucy.sh/eviction-weight: "2"}}}}
