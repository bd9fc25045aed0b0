# A DaemonSet is added that fits only on the larger offering. Two such nodes replace three small ones. Although few nodes run the DaemonSet,
# no consolidation goes back to small nodes.
# expect: pending == 0
# expect: offerings.cpu-16 == nodes
# expect: launches == 10
# expect: evictions == 24
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.9, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}}
events:
- {at: 0s, cluster: drover, create: &web {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 10m, cluster: drover, apply: &a {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "6"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *a}
