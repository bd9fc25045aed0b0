# A tenant's DaemonSet stays pending on the full nodes of another namespace, and would take most of a small node. New pods of that namespace
# get nodes with room for it at once, so no saving moves them afterwards.
# expect: evictions == 0
# expect: reclaims == 0
# expect: pending == pendingDaemonPods
# expect: timeToBound.max <= 65
until: 4h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m-16, cost: 0.69, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- {id: prod, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: prod, create: {name: web, namespace: shop, replicas: 80, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: c, namespace: tenant}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}}
- {at: 2h, cluster: prod, scale: {name: web, replicas: 100}}
