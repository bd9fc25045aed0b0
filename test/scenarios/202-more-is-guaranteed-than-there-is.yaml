# Two guarantees exceed the stock. The first cluster keeps its guaranteed number, and the nodes do not change hands again.
# expect: clusters.early.nodes == 60
# expect: clusters.late.nodes == 20
# expect: launches == 100
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
policy: {preemption: true, shares: [{cluster: early, guaranteed: 60}, {cluster: late, guaranteed: 60}]}
offerings:
- name: gpu
  allocatable: {cpu: "32", memory: 128Gi, nvidia.com/gpu: "1"}
  cost: 4
  domains: [{name: a, stock: 80}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: early
- id: late
events:
- {at: 0s, cluster: early, create: {name: t, replicas: 80, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 10m, cluster: late, create: {name: t, replicas: 80, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
