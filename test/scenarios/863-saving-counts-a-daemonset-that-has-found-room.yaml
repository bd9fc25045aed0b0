# A tenant's DaemonSet is pending on two large nodes until their large pods go. Then it runs there, and would not fit on a small node. So no
# saving launches small nodes.
# expect: pending == 0
# expect: launches == 2
# expect: evictions == 0
until: 4h
offerings:
- {name: m-2, cost: 0.1, allocatable: {cpu: "2", memory: 8Gi}, domains: [{name: a, stock: 50}]}
- {name: m-16, cost: 0.8, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 50}]}
nodes: [{offering: '', launch: 20s, register: 30s}]
clusters:
- {id: prod, scheduler: stock, pods: {start: 15s, stop: 10s}}
events:
- {at: 0s, cluster: prod, create: {name: large, namespace: shop, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "15"}}}]}}}}
- {at: 5m, cluster: prod, create: {name: web, namespace: shop, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 50m, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: tenant}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "15"}}}]}}}}}
- {at: 1h, cluster: prod, delete: {name: large}}
