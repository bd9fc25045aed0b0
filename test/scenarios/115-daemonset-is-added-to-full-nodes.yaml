# A DaemonSet is added to six full nodes. A budget allows one drain at a time, and the autoscaler restarts meanwhile. Each node is replaced
# once, by nodes with room for the DaemonSet, and each pod is evicted once.
# expect: clusters.drover.peakNodes <= 9
# expect: clusters.stock.peakNodes <= 9
# expect: pending == 0
# expect: pendingDaemonPods == 0
# expect: nodes == 16
# expect: emptyNodes == 0
# expect: launches == 28
# expect: reclaims == 12
# expect: evictions == 48
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
policy: {disruptionBudgets: [{nodes: 1}]}
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}}
events:
- {at: 0s, cluster: drover, create: &web {name: web, replicas: 24, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 10m, cluster: drover, apply: &agent {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *agent}
- {at: 11m, restart: autoscaler}
- {at: 14m, restart: autoscaler}
