# The pods of a DaemonSet get their limits as requests, so each node has room for one pod of the service, not two.
# expect: launches == 4
# expect: timeToBound.max <= 65
# expect: pendingDaemonPods == 0
until: 1h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters:
- id: c
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: c, resources: {limits: {cpu: "1"}}}]}}}}
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
