# All pods of a large node fit on the other one, but one of them is the second replica of a service. It gets a small node, and the large one goes.
# expect: pending == 0
# expect: nodes == 2
# expect: offerings.small == 1
# expect: concentratedWorkloads == 0
# expect: actionsInLastHalf == 0
until: 4h
offerings:
- {name: small, cost: 0.1, allocatable: {cpu: "2", memory: 8Gi}, domains: [{name: a, stock: 9}]}
- {name: large, cost: 1.3, allocatable: {cpu: "32", memory: 128Gi}, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 5s, register: 55s}]
clusters: [{id: c, scheduler: drover, pods: {start: 15s, stop: 15s}}]
events:
- {at: 0s, cluster: c, create: {name: batch, kind: Job, replicas: 2, duration: 20m, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "22"}}}]}}}}
- {at: 5m, cluster: c, create: {name: one, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 6m, cluster: c, create: {name: other, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "8"}}}]}}}}
- {at: 7m, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
