# The pods of a tenant's DaemonSet are pending when one of kube-system is added. Each node is replaced once, by nodes with room for both.
# expect: pending == 0
# expect: evictions == 16
# expect: emptyNodes == 0
until: 4h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 5s, register: 55s}]
clusters:
- {id: prod, scheduler: drover, pods: {start: 15s, stop: 15s}}
events:
- {at: 0s, cluster: prod, create: {name: web, namespace: shop, replicas: 16, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: cache, namespace: tenant}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}}
- {at: 2h, cluster: prod, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: network, namespace: kube-system}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}}
