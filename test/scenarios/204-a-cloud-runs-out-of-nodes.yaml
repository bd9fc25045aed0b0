# The stock is unknown. Zone a has no nodes and zone b has 6, so 4 pods wait until the cloud has more.
# expect: zones.a == 0
# expect: zones.b == 10
# expect: pending == 0
# expect: launches == 10
# expect: failedLaunches >= 4
# expect: timeToBound.max >= 1200
# expect: timeToBound.max <= 1700
seed: 1
until: 1h
offerings:
- name: gpu
  allocatable: {cpu: "32", memory: 128Gi, nvidia.com/gpu: "1"}
  cost: 4
  stockUnknown: true
  domains: [{name: a, hiddenStock: 0}, {name: b, hiddenStock: 6}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: east
events:
- {at: 0s, cluster: east, create: {name: t, replicas: 10, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m, offering: gpu, hiddenStock: {b: 50}}
