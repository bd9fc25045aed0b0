# source: aws/karpenter-provider-aws#7832
# Spot returns in one zone, and later in the others. The first saving marks the node of 32 cores as a possible target, as it has room for one
# pod. It gets none, so it is replaced by spot an hour later. No pod moves twice.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: offerings.spot* == nodes
# expect: evictions <= 45
seed: 1
until: 4h
offerings:
- {name: c-8, cost: 0.306, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 7910m, memory: 14162Mi, pods: '58'}}
- {name: c-16, cost: 0.612, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 15890m, memory: 27381Mi, pods: '234'}}
- {name: c-32, cost: 1.224, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 31850m, memory: 57691Mi, pods: '234'}}
- {name: spot-c-8, cost: 0.1071, domains: [{name: a, stock: 0}, {name: b, stock: 0}, {name: c, stock: 0}], allocatable: {cpu: 7910m, memory: 14162Mi, pods: '58'}, labels: {karpenter.sh/capacity-type: spot}}
- {name: spot-c-16, cost: 0.2142, domains: [{name: a, stock: 0}, {name: b, stock: 0}, {name: c, stock: 0}], allocatable: {cpu: 15890m, memory: 27381Mi, pods: '234'}, labels: {karpenter.sh/capacity-type: spot}}
- {name: spot-c-32, cost: 0.4284, domains: [{name: a, stock: 0}, {name: b, stock: 0}, {name: c, stock: 0}], allocatable: {cpu: 31850m, memory: 57691Mi, pods: '234'}, labels: {karpenter.sh/capacity-type: spot}}
nodes:
- {offering: '', launch: 5s, register: 55s}
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: 200m, memory: 400Mi}}}], tolerations: [{operator: Exists}]}}}}
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 45, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}, {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}], containers: [{name: main, resources: {requests: {cpu: 1000m, memory: 1500Mi}}}]}}}}
- {at: 20m, offering: spot-c-8, stock: {b: 50}}
- {at: 20m, offering: spot-c-16, stock: {b: 50}}
- {at: 20m, offering: spot-c-32, stock: {b: 50}}
- {at: 40m, offering: spot-c-8, stock: {a: 50}}
- {at: 40m, offering: spot-c-16, stock: {a: 50}}
- {at: 40m, offering: spot-c-32, stock: {a: 50}}
- {at: 40m, offering: spot-c-8, stock: {c: 50}}
- {at: 40m, offering: spot-c-16, stock: {c: 50}}
- {at: 40m, offering: spot-c-32, stock: {c: 50}}
