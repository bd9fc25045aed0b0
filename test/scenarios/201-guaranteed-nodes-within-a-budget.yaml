# A cluster gets its 10 guaranteed nodes from two others, two at a time. One of them has only 2 more than are guaranteed to it.
# The autoscaler restarts later.
# expect: clusters.late.nodes == 10
# expect: clusters.large.nodes == 50
# expect: clusters.small.nodes == 20
# expect: evictions == 10
# expect: clusters.late.timeToBound.max >= 150
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
policy: {preemption: true, disruptionBudgets: [{nodes: 2}], shares: [{cluster: late, guaranteed: 10}, {cluster: large, guaranteed: 50}, {cluster: small, guaranteed: 20}]}
offerings:
- name: gpu
  allocatable: {cpu: "32", memory: 128Gi, nvidia.com/gpu: "1"}
  cost: 4
  domains: [{name: a, stock: 80}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: large, pods: {stop: 30s}}
- {id: small, pods: {stop: 30s}}
- id: late
events:
- {at: 0s, cluster: large, create: {name: t, replicas: 58, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 0s, cluster: small, create: {name: t, replicas: 22, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 10m, cluster: late, create: {name: t, replicas: 30, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m, restart: autoscaler}
