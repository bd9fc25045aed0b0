# A DaemonSet is added to a full static node, to a node with a protected pod, and to two other full nodes. Only the last two are replaced,
# and no node is launched for the others.
# expect: pending == 4
# expect: pendingDaemonPods == 4
# expect: reclaims == 4
# expect: launches == 12
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}, staticNodes: [{count: 1, allocatable: {cpu: "4", memory: 16Gi}}]}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}, staticNodes: [{count: 1, allocatable: {cpu: "4", memory: 16Gi}}]}
events:
- {at: 0s, cluster: drover, create: &web {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 5m, cluster: drover, create: &build {name: build, replicas: 1, template: {metadata: {labels: {app: build}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 5m, cluster: stock, create: *build}
- {at: 10m, cluster: drover, apply: &agent {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *agent}
