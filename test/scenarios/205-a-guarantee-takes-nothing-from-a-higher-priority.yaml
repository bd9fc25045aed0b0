# The first cluster has 76 nodes with pods of a higher priority than those of the cluster with a guarantee, and 4 with the same.
# expect: clusters.late.nodes == 4
# expect: clusters.early.nodes == 76
# expect: evictions == 4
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
- {at: 0s, cluster: early, create: {name: high, replicas: 76, template: {metadata: {labels: {app: high}}, spec: {priority: 100, containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 0s, cluster: early, create: {name: t, replicas: 4, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 10m, cluster: late, create: {name: t, replicas: 30, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
