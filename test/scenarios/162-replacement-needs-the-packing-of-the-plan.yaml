# A DaemonSet is added to full nodes with three spreads. The pods of a replaced node fit elsewhere only as the plan packs them, so the
# instruction has to carry targets.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
until: 2h
offerings:
- {name: cpu-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: east, scheduler: drover}
events:
- at: 0s
  cluster: east
  create:
    name: web
    replicas: 9
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 1000m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
        - {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
- at: 0s
  cluster: east
  create:
    name: api
    replicas: 17
    template:
      metadata: {labels: {app: api}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 250m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: api}}}
- at: 0s
  cluster: east
  create:
    name: cache
    replicas: 11
    template:
      metadata: {labels: {app: cache}}
      spec:
        containers: [{name: main, resources: {requests: {cpu: 250m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: cache}}}
- {at: 10m, cluster: east, apply: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {
    metadata: {labels: {app: agent}}, spec: {containers: [{name: main, resources: {requests: {cpu: 700m}}}]}}}}}
