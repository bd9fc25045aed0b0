# A service that prefers on-demand uses a small part of its node, beside a spot node with room. The node gets no taint, which would send
# further pods of the service to the spot node. So the service fills its own node, and a later pod for spot needs no launch.
# expect: pending == 0
# expect: launches == 2
# expect: evictions == 0
seed: 1
until: 2h
offerings:
- {name: ondemand, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "16"}, cost: 0.8, domains: [{name: a, stock: 50}]}
- {name: spot, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "16"}, cost: 0.24, domains: [{name: a, stock: 50}]}
clusters:
- {id: east}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 1
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "1"}}}]
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 1, preference: {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]}}
- at: 1m
  cluster: east
  create:
    name: batch
    replicas: 3
    template:
      metadata: {labels: {app: batch}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "4"}}}]
        nodeSelector: {karpenter.sh/capacity-type: spot}
- {at: 30m, cluster: east, scale: {name: web, replicas: 4}}
- {at: 31m, cluster: east, scale: {name: batch, replicas: 4}}
