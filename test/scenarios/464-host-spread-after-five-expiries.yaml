# 24 pods with a hard spread over hosts start on two nodes, which expire daily. Each replacement spreads them further. Rule 3 lets only the
# last pod of a node wait, so savings can return to two pods a node.
# expect: pending == 0
# expect: costPerHour <= 2.41
# expect: excessEvictions == 0
# expect: outageSeconds == 0
# expect: nodesKilled == 0
until: 143h
policy: {replacement: {expireAfter: 24h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 60s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 24, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: 250m}}}],
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule,
        labelSelector: {matchLabels: {app: web}}}]}}}}
