# The only pod of a StatefulSet is not evicted to save money. Its next rollout takes it off the large node.
# expect: evictions == 0
# expect: costPerHour <= 0.1
# expect: launches == 2
until: 2h
offerings:
- {name: cpu-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 99}]}
- {name: cpu-32, allocatable: {cpu: "32", memory: 128Gi}, cost: 1.5, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: large, kind: Job, duration: 30m, template: {metadata: {labels: {app: large}}, spec: {containers: [{name: c, resources: {requests: {cpu: "28"}}}]}}}}
- {at: 5m, cluster: c, create: {name: db, kind: StatefulSet, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, cluster: c, rollout: {name: db}}
