# One DaemonSet is too large for every offering, and one wants a host port that a pod on each node uses, which could then run nowhere.
# No node is replaced. New pods get a node as if the large DaemonSet did not exist.
# expect: pending == pendingDaemonPods
# expect: pendingDaemonPods == 14
# expect: launches == 8
# expect: evictions == 0
# expect: emptyNodes == 0
seed: 1
until: 3h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: drover, scheduler: drover, pods: {start: 5s, stop: 30s}}
- {id: stock, scheduler: stock, pods: {start: 5s, stop: 30s}}
events:
- {at: 0s, cluster: drover, create: &proxy {name: proxy, replicas: 3, template: {metadata: {labels: {app: proxy}},
    spec: {containers: [{name: main, ports: [{containerPort: 80, hostPort: 8080}], resources: {requests: {cpu: "4"}}}]}}}}
- {at: 0s, cluster: stock, create: *proxy}
- {at: 10m, cluster: drover, apply: &huge {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: huge}, spec: {selector: {matchLabels: {app: huge}}, template: {
    metadata: {labels: {app: huge}}, spec: {containers: [{name: main, resources: {requests: {cpu: "100"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *huge}
- {at: 10m, cluster: drover, apply: &metrics {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: metrics}, spec: {selector: {matchLabels: {app: metrics}}, template: {
    metadata: {labels: {app: metrics}}, spec: {containers: [{name: main, ports: [{containerPort: 80, hostPort: 8080}], resources: {requests: {cpu: "0"}}}]}}}}}
- {at: 10m, cluster: stock, apply: *metrics}
- {at: 20m, cluster: drover, create: &web {name: web, replicas: 4, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 20m, cluster: stock, create: *web}
