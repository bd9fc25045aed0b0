# Small Jobs overlap, so one always runs on the node of a large Job that has ended. New ones have to go to a small node.
# expect: evictions == 0
# expect: offerings.cpu-32 == 0
# expect: timeToBound.max <= 75
until: 100m
offerings:
- {name: cpu-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 99}]}
- {name: cpu-32, allocatable: {cpu: "32", memory: 128Gi}, cost: 1.5, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: large, kind: Job, duration: 30m, template: {metadata: {labels: {app: large}}, spec: {containers: [{name: c, resources: {requests: {cpu: "28"}}}]}}}}
- {at: 10m, cluster: c, create: {name: job-1, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 20m, cluster: c, create: {name: job-2, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 30m, cluster: c, create: {name: job-3, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 40m, cluster: c, create: {name: job-4, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 50m, cluster: c, create: {name: job-5, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 60m, cluster: c, create: {name: job-6, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 70m, cluster: c, create: {name: job-7, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 80m, cluster: c, create: {name: job-8, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 90m, cluster: c, create: {name: job-9, kind: Job, duration: 25m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "500m"}}}]}}}}
