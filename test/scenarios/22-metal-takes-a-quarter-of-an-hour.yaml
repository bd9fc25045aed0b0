# A bare-metal node takes 15 minutes until it can be used. More pods come meanwhile, some of which fit on nodes that are on their way.
# Users report that nodes are given up or launched twice because they take so long.
# expect: pending == 0
# expect: launches == 4
# expect: nodes == 4
# expect: timeToBound.max <= 960
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- name: metal
  allocatable: {cpu: "96", memory: 384Gi}
  cost: 4.6
  domains: [{name: a, stock: 10}, {name: b, stock: 10}]
nodes:
- {offering: "", launch: 2m, register: 12m, usable: 1m, startupTaints: [{key: network-not-ready, effect: NoSchedule}]}
clusters:
- id: east
events:
- at: 0s
  cluster: east
  create:
    name: vm
    replicas: 5
    template: {metadata: {labels: {app: vm}}, spec: {containers: [{name: vm, resources: {requests: {cpu: "40"}}}]}}
- {at: 5m, cluster: east, scale: {name: vm, replicas: 6}}
- {at: 10m, cluster: east, scale: {name: vm, replicas: 8}}
