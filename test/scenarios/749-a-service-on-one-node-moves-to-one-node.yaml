# A service runs on a single machine, and moves to a static node. During the drain it has two nodes, which does not stop the saving.
# expect: nodes == 0
# expect: launches == 1
# expect: evictions == 3
# expect: pending == 0
until: 12h
offerings:
- {name: m-4, cost: 0.17, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters:
- {id: c, pods: {start: 1m, stop: 15s}, staticNodes: [{count: 1, allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}]}
events:
- {at: 0s, cluster: c, create: {name: batch, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 10m, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: c, delete: {name: batch}}
