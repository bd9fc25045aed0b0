# The limit allows nodes for a part of the pods. Large nodes in two zones would use it up, and wait for the third zone.
# expect: pending <= 42
# expect: costPerHour <= 1.1
seed: 1
until: 20m
policy: {limits: [{costPerHour: 1.1}]}
offerings:
- {name: c4, allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16, allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 60, template: {metadata: {labels: {app: web}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 1Gi}}}]}}}}
