# A tenant adds a DaemonSet to 20 nodes that are full with the pods of another namespace. No pod moves, and nothing is launched.
# expect: evictions == 0
# expect: launches == 20
# expect: pendingDaemonPods == 20
until: 4h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- {id: prod, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: prod, create: {name: web, namespace: shop, replicas: 80, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: cache, namespace: tenant}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}}
