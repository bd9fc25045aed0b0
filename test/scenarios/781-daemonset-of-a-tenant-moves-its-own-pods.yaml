# One node has only the tenant's pods, one has pods of both namespaces, and one has none of the tenant's. Only the first is replaced.
# expect: evictions == 4
# expect: reclaims == 1
# expect: pendingDaemonPods == 2
# expect: pending == 2
# expect: emptyNodes == 0
until: 4h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- {id: prod, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: prod, create: {name: web, namespace: shop, replicas: 6, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 10m, cluster: prod, create: {name: own, namespace: tenant, replicas: 6, template: {metadata: {labels: {app: own}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: cache, namespace: tenant}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}}
