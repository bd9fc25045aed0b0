# The pods spread over zones and capacity types. If the scheduler filled one node after the other, the last pods would need a combination
# that is full.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: launches == 18
seed: 1
until: 20m
offerings:
- {name: c4-on-demand, labels: {capacity-type: on-demand},
  allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.17, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c4-spot, labels: {capacity-type: spot},
  allocatable: {cpu: 3920m, memory: 7200Mi}, cost: 0.068, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16-on-demand, labels: {capacity-type: on-demand},
  allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16-spot, labels: {capacity-type: spot},
  allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.272, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 90, template: {metadata: {labels: {app: web}}, spec: {
    topologySpreadConstraints: [
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}},
      {topologyKey: capacity-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 2Gi}}}]}}}}
