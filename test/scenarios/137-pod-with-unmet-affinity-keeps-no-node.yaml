# A node becomes empty while a pod waits for an affinity that no node meets. The node has room for that pod, but is reclaimed without
# delay.
# expect: pending == 1
# expect: nodes == 0
seed: 1
until: 4m30s
offerings:
- {name: c8, allocatable: {cpu: 7920m, memory: 14400Mi}, cost: 0.34, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {metadata: {labels: {app: batch}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 2m, cluster: c, create: {name: worker, replicas: 1, template: {metadata: {labels: {app: worker}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]}},
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 3m, cluster: c, delete: {name: batch}}
