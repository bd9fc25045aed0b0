# From the report aws/karpenter-provider-aws#3575.
# Two services with equal requests have separate zone spreads; the second pod of the first one needs zone b.
# expect: pending == 0
# expect: timeToBound.max <= 65
# expect: emptyNodes == 0
seed: 1
until: 3h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, domains: [{name: a, stock: 100}, {name: b, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: s0, replicas: 1, template: {metadata: {labels: {app: s0}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}], containers: [{name: main, resources: {requests: {
                cpu: '3', memory: 1Gi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: s1, replicas: 1, template: {metadata: {labels: {app: s1}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s1}}}], containers: [{name: main, resources: {requests: {
                cpu: '3', memory: 1Gi}}}]}}}}
- {at: 10m, cluster: prod, scale: {name: s0, replicas: 2}}
