# A DaemonSet is added to full nodes, which run a Job and the only pod of a StatefulSet. That pod moves, and the Job finishes first.
# expect: pendingDaemonPods == 0
# expect: pending == 0
# expect: evictions == 1
# expect: evictionsOfJobs == 0
until: 2h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-6, allocatable: {cpu: "6", memory: 24Gi}, cost: 0.3, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: job, kind: Job, duration: 90m, template: &full {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, template: *full}}
- {at: 10m, cluster: c, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}}
