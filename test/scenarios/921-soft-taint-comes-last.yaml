# Spot nodes have a soft taint that only the batch pods tolerate. The service gets on-demand nodes, and two smaller ones when it shrinks.
# expect: pending == 0
# expect: offerings.ondemand-4 == 2
# expect: offerings.spot-16 == 1
# expect: nodes == 3
# expect: excessEvictions == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 6h
offerings:
- {name: ondemand-4, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 50}]}
- {name: ondemand-16, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "16"}, cost: 0.8, domains: [{name: a, stock: 50}]}
- {name: spot-4, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "4"}, cost: 0.06, taints: [{key: spot, effect: PreferNoSchedule}], domains: [{name: a, stock: 50}]}
- {name: spot-16, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "16"}, cost: 0.24, taints: [{key: spot, effect: PreferNoSchedule}], domains: [{name: a, stock: 50}]}
clusters:
- {id: east}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 32
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "1"}}}]
- at: 0s
  cluster: east
  create:
    name: batch
    replicas: 2
    template:
      metadata: {labels: {app: batch}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "8"}}}]
        tolerations: [{key: spot, operator: Exists}]
- {at: 30m, cluster: east, scale: {name: web, replicas: 3}}
