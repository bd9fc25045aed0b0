# There is no preemption. A cluster releases 20 nodes one by one. Of the three that wait, the one that has waited longest has 20 already.
# The cluster with a guarantee gets its 12, and the one without nodes the rest.
# expect: clusters.holder.nodes == 40
# expect: clusters.rich.nodes == 20
# expect: clusters.promised.nodes == 12
# expect: clusters.poor.nodes == 8
# expect: evictions == 0
seed: 1
until: 1h
policy: {shares: [{cluster: promised, guaranteed: 12}]}
offerings:
- name: gpu
  allocatable: {cpu: "32", memory: 128Gi, nvidia.com/gpu: "1"}
  cost: 4
  domains: [{name: a, stock: 80}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: holder
- id: rich
- id: poor
- id: promised
events:
- {at: 0s, cluster: holder, create: {name: t, replicas: 60, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 1m, cluster: rich, create: {name: t, replicas: 50, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 2m, cluster: poor, create: {name: t, replicas: 50, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 3m, cluster: promised, create: {name: t, replicas: 50, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: t, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 5m, cluster: holder, scale: {name: t, replicas: 59}}
- {at: 7m, cluster: holder, scale: {name: t, replicas: 58}}
- {at: 9m, cluster: holder, scale: {name: t, replicas: 57}}
- {at: 11m, cluster: holder, scale: {name: t, replicas: 56}}
- {at: 13m, cluster: holder, scale: {name: t, replicas: 55}}
- {at: 15m, cluster: holder, scale: {name: t, replicas: 54}}
- {at: 17m, cluster: holder, scale: {name: t, replicas: 53}}
- {at: 19m, cluster: holder, scale: {name: t, replicas: 52}}
- {at: 21m, cluster: holder, scale: {name: t, replicas: 51}}
- {at: 23m, cluster: holder, scale: {name: t, replicas: 50}}
- {at: 25m, cluster: holder, scale: {name: t, replicas: 49}}
- {at: 27m, cluster: holder, scale: {name: t, replicas: 48}}
- {at: 29m, cluster: holder, scale: {name: t, replicas: 47}}
- {at: 31m, cluster: holder, scale: {name: t, replicas: 46}}
- {at: 33m, cluster: holder, scale: {name: t, replicas: 45}}
- {at: 35m, cluster: holder, scale: {name: t, replicas: 44}}
- {at: 37m, cluster: holder, scale: {name: t, replicas: 43}}
- {at: 39m, cluster: holder, scale: {name: t, replicas: 42}}
- {at: 41m, cluster: holder, scale: {name: t, replicas: 41}}
- {at: 43m, cluster: holder, scale: {name: t, replicas: 40}}
