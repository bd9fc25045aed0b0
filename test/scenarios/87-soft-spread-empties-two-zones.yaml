# From the report aws/karpenter-provider-aws#6668.
# 150 pods with a soft spread over capacity types; without it their nodes are in three zones, and it must not make that worse.
# expect: zones.a >= 1
# expect: zones.b >= 1
# expect: zones.c >= 1
seed: 1
until: 3h
offerings:
- {name: od-c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, labels: {karpenter.sh/capacity-type: on-demand}, domains: &id001 [
    {name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: spot-c16, cost: 0.238, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, labels: {karpenter.sh/capacity-type: spot}, domains: *id001}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 150, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: karpenter.sh/capacity-type,
            maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}], containers: [{name: main, resources: {
              requests: {cpu: '1', memory: 1Gi}}}]}}}}
