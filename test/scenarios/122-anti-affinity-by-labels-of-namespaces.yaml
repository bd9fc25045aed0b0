# Web pods avoid the nodes of batch pods in all namespaces of another team. Both would fit on one node.
# expect: pending == 0
# expect: launches == 2
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
seed: 1
until: 30m
offerings:
- name: cpu-4
  allocatable: {cpu: "4", memory: 16Gi}
  cost: 0.2
  domains: [{name: a, stock: 100}, {name: b, stock: 100}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: east
  objects:
  - {apiVersion: v1, kind: Namespace, metadata: {name: jobs, labels: {team: data}}}
events:
- at: 0s
  cluster: east
  create:
    name: batch
    namespace: jobs
    replicas: 1
    template:
      metadata: {labels: {app: batch}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: "1"}}}]
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 2
    template:
      metadata: {labels: {app: web}}
      spec:
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: batch}}, namespaceSelector: {matchLabels: {team: data}}}
        containers: [{name: main, resources: {requests: {cpu: "1"}}}]
