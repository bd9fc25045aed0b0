# A service prefers on-demand. A spot node of other pods has room for all of it after it has shrunk. It stays on-demand, also when its node expires.
# expect: pending == 0
# expect: offerings.ondemand-4 == 1
# expect: offerings.spot-16 == 1
# expect: nodes == 2
seed: 1
until: 5h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: ondemand-4, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 50}]}
- {name: ondemand-16, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "16"}, cost: 0.8, domains: [{name: a, stock: 50}]}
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
- at: 10m
  cluster: east
  create:
    name: batch
    replicas: 1
    template:
      metadata: {labels: {app: batch}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "12"}}}]
- {at: 30m, cluster: east, scale: {name: web, replicas: 3}}
