# From the report aws/karpenter-provider-aws#5120.
# 12 replicas ask softly (ScheduleAnyway) for a spread over zones and nodes; three small nodes cost about as much as one large one, so
# that they should not all run on one node in one zone.
# expect: pending == 0
# expect: zones.a >= 1 or zones.b >= 1
# expect: zones.a >= 1 or zones.c >= 1
# expect: zones.b >= 1 or zones.c >= 1
# expect: nodes >= 2
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: c2, cost: 0.085, allocatable: {cpu: 1930m, memory: 3188Mi, pods: '29'}, domains: &id001 [{name: a, stock: 100}, {name: b, stock: 100},
    {name: c, stock: 100}]}
- {name: c4, cost: 0.17, allocatable: {cpu: 3920m, memory: 6977Mi, pods: '58'}, domains: *id001}
- {name: c8, cost: 0.34, allocatable: {cpu: 7910m, memory: 14555Mi, pods: '58'}, domains: *id001}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, domains: *id001}
- {name: m2, cost: 0.096, allocatable: {cpu: 1930m, memory: 6977Mi, pods: '29'}, domains: *id001}
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, domains: *id001}
- {name: m8, cost: 0.384, allocatable: {cpu: 7910m, memory: 29710Mi, pods: '58'}, domains: *id001}
- {name: m16, cost: 0.768, allocatable: {cpu: 15890m, memory: 60020Mi, pods: '234'}, domains: *id001}
- {name: r2, cost: 0.126, allocatable: {cpu: 1930m, memory: 14555Mi, pods: '29'}, domains: *id001}
- {name: r4, cost: 0.252, allocatable: {cpu: 3920m, memory: 29710Mi, pods: '58'}, domains: *id001}
- {name: r8, cost: 0.504, allocatable: {cpu: 7910m, memory: 60020Mi, pods: '58'}, domains: *id001}
- {name: r16, cost: 1.008, allocatable: {cpu: 15890m, memory: 120641Mi, pods: '234'}, domains: *id001}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {
            app: agent}}, spec: {tolerations: [{operator: Exists}], containers: [{name: main, resources: {requests: {cpu: 200m, memory: 300Mi}}}]}}}}
events:
- {at: 0s, cluster: prod, create: {name: shop, replicas: 12, template: {metadata: {labels: {app: shop}}, spec: {topologySpreadConstraints: [{
            topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: shop}}},
          {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: shop}}}], containers: [
          {name: main, resources: {requests: {cpu: '1', memory: 1500Mi}}}]}}}}
