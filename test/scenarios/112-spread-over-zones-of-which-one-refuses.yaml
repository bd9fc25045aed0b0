# The pods are spread over zones, and a filter rejects them in zone a. A node there would make the zone count for the spread, and block all
# but two pods. None is launched.
# expect: pending == 0
# expect: timeToBound.max <= 65
# expect: launches == nodes
# expect: zones.a == 0
seed: 1
until: 1h
offerings:
- {name: cpu-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
- {offering: "", domain: a, launch: 30s, register: 20s, rejects: {app: web}}
clusters:
- id: east
  scheduler: drover
  staticNodes: [{count: 1, allocatable: {cpu: "1", memory: 4Gi}}]
events:
- at: 1m
  cluster: east
  create:
    name: web
    replicas: 12
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: web, resources: {requests: {cpu: "2"}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
