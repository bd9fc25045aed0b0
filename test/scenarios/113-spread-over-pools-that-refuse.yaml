# The pods are spread over zones and hosts. A filter rejects them on the cheap offering in two of three zones, and the cluster has no node.
# expect: pending == 0
# expect: timeToBound.max <= 150
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: cheap, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.2, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
- {name: dear, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 20}, {name: b, stock: 20}, {name: c, stock: 20}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
- {offering: cheap, domain: a, launch: 30s, register: 20s, rejects: {app: web}}
- {offering: cheap, domain: b, launch: 30s, register: 20s, rejects: {app: web}}
clusters:
- id: east
  scheduler: drover
events:
- at: 0s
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
        - {topologyKey: kubernetes.io/hostname, maxSkew: 4, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
