# A DaemonSet for the cheaper nodes is added, and wants a host port that a pod on two of them uses. These pods move to nodes without the
# DaemonSet, and stay there.
# expect: pending == 0
# expect: offerings.edge == 4
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: general, labels: {pool: general}, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: edge, labels: {pool: edge}, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.3, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}}
events:
- {at: 0s, cluster: drover, create: &proxy {name: proxy, replicas: 2, template: {metadata: {labels: {app: proxy}},
    spec: {containers: [{name: main, ports: [{containerPort: 80, hostPort: 8080}], resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *proxy}
- {at: 0s, cluster: drover, create: &web {name: web, replicas: 18, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: stock, create: *web}
- {at: 10m, cluster: drover, apply: &agent {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {nodeSelector: {pool: general},
      containers: [{name: main, ports: [{containerPort: 80, hostPort: 8080}], resources: {requests: {cpu: "0"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *agent}
