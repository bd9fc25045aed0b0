# The GPU driver is built on each node, which takes 25 minutes after the node is Ready. No node is replaced, and no other one is launched.
# expect: pending == 0
# expect: launches == 8
# expect: nodes == 8
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- name: gpu
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, effect: NoSchedule}]
  cost: 31.22
  domains: [{name: a, stock: 100}, {name: b, stock: 100}]
nodes:
- {offering: "", launch: 30s, register: 20s, usable: 25m, startupTaints: [{key: driver, effect: NoSchedule}]}
clusters:
- id: east
events:
- at: 0s
  cluster: east
  create:
    name: trainer
    replicas: 8
    template:
      metadata: {labels: {app: trainer}}
      spec:
        tolerations: [{key: nvidia.com/gpu, operator: Exists}]
        containers: [{name: trainer, resources: {limits: {nvidia.com/gpu: "8"}}}]
