# The pods prefer on-demand, whose six pools are sold out. A launch takes longer to fail than the first pauses last.
# expect: pending == 0
# expect: offerings.spot == 2
# expect: timeToBound.max <= 330
until: 20m
offerings:
- {name: spot, cost: 0.3, labels: {karpenter.sh/capacity-type: spot}, allocatable: &node {cpu: "15", memory: 58Gi}, stockUnknown: true, domains: [{name: a}]}
- {name: small, cost: 0.77, labels: &dear {karpenter.sh/capacity-type: on-demand}, allocatable: *node, stockUnknown: true, domains: &none [{name: a, hiddenStock: 0}, {name: b, hiddenStock: 0}, {name: c, hiddenStock: 0}]}
- {name: large, cost: 1, labels: *dear, allocatable: {cpu: "15", memory: 120Gi}, stockUnknown: true, domains: *none}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: main}]
events:
- cluster: main
  create:
    name: web
    replicas: 10
    template:
      spec:
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, preference: {matchExpressions: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]}}
        containers: [{name: main, resources: {requests: {cpu: "2", memory: 2Gi}}}]
