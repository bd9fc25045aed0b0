# Pods prefer on-demand, which is sold out. They get spot at once, and are not moved back and forth when the stock returns.
# expect: pending == 0
# expect: offerings.spot-16 == 1
# expect: launches == 1
# expect: evictions == 0
# expect: timeToBound.max <= 180
seed: 1
until: 6h
offerings:
- {name: ondemand-4, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 0}]}
- {name: ondemand-16, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "16"}, cost: 0.8, domains: [{name: a, stock: 0}]}
- {name: spot-4, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "4"}, cost: 0.06, domains: [{name: a, stock: 50}]}
- {name: spot-16, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "16"}, cost: 0.24, domains: [{name: a, stock: 50}]}
clusters:
- {id: east}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 16
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "1"}}}]
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, preference: {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]}}
- {at: 30m, offering: ondemand-16, stock: {a: 50}}
