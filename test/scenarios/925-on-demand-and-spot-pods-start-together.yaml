# Two workloads start together, and one prefers on-demand. Its pods do not go to the gaps on the new spot node.
# expect: pending == 0
# expect: offerings.ondemand-4 == 1
# expect: offerings.spot-16 == 1
# expect: launches == 2
# expect: evictions == 0
seed: 1
until: 6h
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
    name: batch
    replicas: 1
    template:
      metadata: {labels: {app: batch}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "12"}}}]
        nodeSelector: {karpenter.sh/capacity-type: spot}
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 3
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "1"}}}]
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, preference: {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]}}
