# One cluster asks for all 80 nodes. A second later, another one asks, to which 10 are guaranteed. It gets them, and no pod is evicted.
# expect: clusters.late.nodes == 10
# expect: clusters.early.nodes == 70
# expect: launches == 80
# expect: evictions == 0
# expect: clusters.late.timeToBound.max <= 60
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
policy: {preemption: true, shares: [{cluster: late, guaranteed: 10}]}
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
- {at: 1s, cluster: late, create: {name: t, replicas: 80, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
