# A rolling update raises the request of a DaemonSet from 1 to 3 cores, more than half of a node. Only one of its pods is pending at a time,
# and most still have the old size. Each node is replaced once, some of them by the larger offering.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: reclaims == 12
# expect: evictions == 36
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.5, domains: [{name: a, stock: 0}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}}
events:
- {at: 0s, cluster: drover, apply: &agent {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}}
- {at: 0s, cluster: stock, apply: *agent}
- {at: 0s, cluster: drover, create: &web {name: web, replicas: 18, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 9m, offering: cpu-8, stock: {a: 100}}
- {at: 10m, cluster: drover, apply: &grown {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "3"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *grown}
