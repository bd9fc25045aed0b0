# A pod has to run beside a cache that is pending itself. One node takes both.
# expect: pending == 0
# expect: launches == 1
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
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 1
    template:
      metadata: {labels: {app: web}}
      spec:
        affinity:
          podAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}
        containers: [{name: main, resources: {requests: {cpu: "2"}}}]
- at: 0s
  cluster: east
  create:
    name: cache
    replicas: 1
    template:
      metadata: {labels: {app: cache}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: "1"}}}]
