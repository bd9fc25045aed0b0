# The workers have to be in the zone of a pod in another namespace, which is pending itself when the first of them is created.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
seed: 1
until: 20m
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: queue, namespace: data, replicas: 1, template: {metadata: {labels: {app: queue}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: worker, replicas: 1, template: {metadata: {labels: {app: worker}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: queue}}, namespaceSelector: {}}]}},
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 5m, cluster: c, scale: {name: worker, replicas: 4}}
