# TestSimulatorAgreesWithControlPlane plays this file in the simulator and on a control plane.
#
# The sizes leave the scheduler and the ReplicaSets no choice that matters: after each event, all nodes are full, and those of one offering
# have the same pods. The delays are short, as the control plane runs in real time.
until: 20m
policy: {consolidationDelay: 3s, collapseHold: 3s, keptBackoff: 3s, settleTime: 5s}
offerings:
- name: spot-12
  allocatable: {cpu: "12", memory: 48Gi}
  cost: 0.2
  domains: [{name: zone-a, stock: 6}]
- name: on-demand-6
  allocatable: {cpu: "6", memory: 24Gi}
  cost: 0.3
  domains: [{name: zone-a, stock: 20}]
nodes:
- {offering: "", launch: 300ms, register: 300ms}
clusters:
- id: cluster-1
  scheduler: drover
  pods: {start: 3s} # if successors were Ready at once, the budget would delay an eviction only by chance
  objects:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec:
      maxUnavailable: 2
      selector: {matchLabels: {app: web}}
events:
# Six spot nodes, with one pod each.
- at: 0s
  cluster: cluster-1
  create:
    name: batch
    replicas: 6
    template:
      metadata: {labels: {app: batch}}
      spec: {containers: [{name: main, image: none, resources: {requests: {cpu: "8"}}}]}
# Four of these fit beside each of them.
- at: 1m
  cluster: cluster-1
  create:
    name: web
    replicas: 24
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: main, image: none, resources: {requests: {cpu: "1"}}}]}
# Two nodes are enough for the rest: 16 pods move.
- {at: 2m, cluster: cluster-1, scale: {name: batch, replicas: 0}}
# One of the two is interrupted, and there is no other spot node: 12 pods move to two new nodes.
- {at: 10m, offering: spot-12, stock: {zone-a: 1}}
- {at: 11m, cluster: cluster-1, interrupt: {offering: spot-12, count: 1, notice: 2m}}
