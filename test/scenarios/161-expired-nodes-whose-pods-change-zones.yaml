# All nodes expire. The plan moves pods with a hard spread to other nodes and zones, which the skew allows, and the manager has to agree.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: reclaims >= 9
# expect: oldestNodeSeconds <= 3600
# expect: timeToBound.max <= 60
until: 110m
policy: {replacement: {expireAfter: 1h}}
offerings:
- {name: cpu-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: east, scheduler: stock}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 7
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 1500m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
- at: 0s
  cluster: east
  create:
    name: api
    replicas: 4
    template:
      metadata: {labels: {app: api}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 500m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: api}}}
- at: 0s
  cluster: east
  create:
    name: cache
    replicas: 16
    template:
      metadata: {labels: {app: cache}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 1500m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: cache}}}
        - {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: cache}}}
