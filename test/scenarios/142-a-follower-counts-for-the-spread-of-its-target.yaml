# The agent has to run beside a db pod, and counts for the spread of the db pods over hosts. The pending db pod still gets its node.
# expect: pending == 0
seed: 1
until: 20m
offerings:
- {name: c8, allocatable: {cpu: 7920m, memory: 14400Mi}, cost: 0.34, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: stock}]
events:
- {at: 0s, cluster: c, create: {name: batch, replicas: 5, template: {metadata: {labels: {app: batch}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: db, team: blue}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {team: blue}}}],
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 1m, cluster: c, create: {name: agent, replicas: 1, template: {metadata: {labels: {app: agent, team: blue}}, spec: {
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
      {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},
    containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
