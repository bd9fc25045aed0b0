# Pods have to run beside the pod of a DaemonSet. The cluster has no node, so the DaemonSet has no pod yet.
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
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: 200m}}}]}}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 2
    template:
      metadata: {labels: {app: web}}
      spec:
        affinity:
          podAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: agent}}}
        containers: [{name: main, resources: {requests: {cpu: "3"}}}]
