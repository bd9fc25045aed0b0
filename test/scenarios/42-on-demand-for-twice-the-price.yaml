# 40 pods prefer on-demand nodes, which cost twice as much as spot. The user wants on-demand nodes, and no saving that moves the pods to spot.
# expect: pending == 0
# expect: offerings.on-demand == 10
# expect: launches == 10
# expect: evictions == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 4h
offerings:
- name: spot
  labels: {capacity-type: spot}
  allocatable: {cpu: "8", memory: 32Gi}
  cost: 0.4
  domains: [{name: a, stock: 100}, {name: b, stock: 100}]
- name: on-demand
  labels: {capacity-type: on-demand}
  allocatable: {cpu: "8", memory: 32Gi}
  cost: 0.8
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
    replicas: 40
    template:
      metadata: {labels: {app: web}}
      spec:
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, preference: {matchExpressions: [{key: capacity-type, operator: In, values: [on-demand]}]}}
        containers: [{name: web, resources: {requests: {cpu: "2"}}}]
