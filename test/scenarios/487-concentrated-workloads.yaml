# The cluster has one zone, and each of the large pods fills a node. Only "zones" and "hosts" end in one domain of their rule.
# expect: pending == 0
# expect: concentratedWorkloads == 2
until: 10m
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4"}, domains: [{name: a, stock: 5}]}
clusters: [{id: c}]
events:
- at: 0s
  cluster: c
  create:
    name: zones
    replicas: 2
    template:
      metadata: {labels: {app: zones}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "4"}}}]
        topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: zones}}}]
- at: 0s
  cluster: c
  create:
    name: apart
    replicas: 2
    template:
      metadata: {labels: {app: apart}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "4"}}}]
        topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: apart}}}]
- at: 3m
  cluster: c
  create:
    name: hosts
    replicas: 2
    template:
      metadata: {labels: {app: hosts}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: 500m}}}]
        topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: hosts}}}]
- at: 3m
  cluster: c
  create:
    name: single
    replicas: 1
    template:
      metadata: {labels: {app: single}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: 500m}}}]
        topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: single}}}]
- at: 3m
  cluster: c
  create:
    name: plain
    replicas: 2
    template:
      metadata: {labels: {app: plain}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: 500m}}}]
