# source: aws/karpenter-provider-aws#5908
# A DaemonSet takes just over half of the smallest node. While few nodes run it, the planner does not count it, so a pod does not fit where
# it was planned. That does not stop merges once the DaemonSet counts, although a further pod comes every five minutes.
# expect: pending == 0
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: peakNodes <= 15
seed: 1
until: 150m
offerings:
- {name: c-2, cost: 0.0765, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 1930m, memory: 3114Mi, pods: '29'}}
- {name: c-4, cost: 0.153, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 3920m, memory: 6584Mi, pods: '58'}}
- {name: c-8, cost: 0.306, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 7910m, memory: 14162Mi, pods: '58'}}
- {name: c-16, cost: 0.612, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 15890m, memory: 27381Mi, pods: '234'}}
- {name: c-32, cost: 1.224, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], allocatable: {cpu: 31850m, memory: 57691Mi, pods: '234'}}
nodes:
- {offering: '', launch: 5s, register: 55s}
clusters:
- id: a
  scheduler: stock
  pods: {start: 15s, stop: 15s}
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: 1000m, memory: 400Mi}}}], tolerations: [{operator: Exists}]}}}}
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, resources: {requests: {cpu: 700m, memory: 700Mi}}}]}}}}
- {at: 300s, cluster: a, scale: {name: web, replicas: 2}}
- {at: 600s, cluster: a, scale: {name: web, replicas: 3}}
- {at: 900s, cluster: a, scale: {name: web, replicas: 4}}
- {at: 1200s, cluster: a, scale: {name: web, replicas: 5}}
- {at: 1500s, cluster: a, scale: {name: web, replicas: 6}}
- {at: 1800s, cluster: a, scale: {name: web, replicas: 7}}
- {at: 2100s, cluster: a, scale: {name: web, replicas: 8}}
- {at: 2400s, cluster: a, scale: {name: web, replicas: 9}}
- {at: 2700s, cluster: a, scale: {name: web, replicas: 10}}
- {at: 3000s, cluster: a, scale: {name: web, replicas: 11}}
- {at: 3300s, cluster: a, scale: {name: web, replicas: 12}}
- {at: 3600s, cluster: a, scale: {name: web, replicas: 13}}
- {at: 3900s, cluster: a, scale: {name: web, replicas: 14}}
- {at: 4200s, cluster: a, scale: {name: web, replicas: 15}}
- {at: 4500s, cluster: a, scale: {name: web, replicas: 16}}
- {at: 4800s, cluster: a, scale: {name: web, replicas: 17}}
- {at: 5100s, cluster: a, scale: {name: web, replicas: 18}}
- {at: 5400s, cluster: a, scale: {name: web, replicas: 19}}
- {at: 5700s, cluster: a, scale: {name: web, replicas: 20}}
- {at: 6000s, cluster: a, scale: {name: web, replicas: 21}}
- {at: 6300s, cluster: a, scale: {name: web, replicas: 22}}
- {at: 6600s, cluster: a, scale: {name: web, replicas: 23}}
- {at: 6900s, cluster: a, scale: {name: web, replicas: 24}}
- {at: 7200s, cluster: a, scale: {name: web, replicas: 25}}
- {at: 7500s, cluster: a, scale: {name: web, replicas: 26}}
- {at: 7800s, cluster: a, scale: {name: web, replicas: 27}}
- {at: 8100s, cluster: a, scale: {name: web, replicas: 28}}
- {at: 8400s, cluster: a, scale: {name: web, replicas: 29}}
- {at: 8700s, cluster: a, scale: {name: web, replicas: 30}}
