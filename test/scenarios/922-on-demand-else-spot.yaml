# The first required term is on-demand, and the second spot. The pods get on-demand nodes, and no saving moves them to spot.
# expect: pending == 0
# expect: offerings.ondemand-4 == 2
# expect: nodes == 2
# expect: excessEvictions == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 6h
offerings:
- {name: ondemand-4, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 50}]}
- {name: ondemand-16, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "16"}, cost: 0.8, domains: [{name: a, stock: 50}]}
- {name: spot-4, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "4"}, cost: 0.06, domains: [{name: a, stock: 50}]}
- {name: spot-16, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "16"}, cost: 0.24, domains: [{name: a, stock: 50}]}
clusters:
- {id: east, scheduler: stock}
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
        affinity:
          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              nodeSelectorTerms:
              - {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]}
              - {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [spot]}]}
- {at: 30m, cluster: east, scale: {name: web, replicas: 3}}
