# From the report aws/karpenter-provider-aws#4666.
# One node is full; 12 pods with hard spreads over zones and nodes then need a node each, as they get with the node spread alone.
# expect: pending == 0
# expect: timeToBound.max <= 65
# expect: emptyNodes == 0
seed: 1
until: 3h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c,
      stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: big, replicas: 1, template: {metadata: {labels: {app: big}}, spec: {containers: [{name: main, resources: {
              requests: {cpu: 3800m, memory: 1Gi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1,
            whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}], containers: [{name: main, resources: {requests: {cpu: 500m,
                memory: 1Gi}}}]}}}}
