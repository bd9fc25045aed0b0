# GPU nodes have no taint, and small web pods that come during a training job are placed on them. When the job has ended, they keep
# expensive nodes alive. The user wants them moved to two cheap nodes, and the GPU nodes gone.
# expect: pending == 0
# expect: costPerHour <= 0.8
# expect: evictions <= 12
# expect: actionsInLastHalf == 0
seed: 1
until: 4h
offerings:
- name: gpu
  allocatable: {cpu: "96", memory: 768Gi, nvidia.com/gpu: "8"}
  cost: 31.22
  domains: [{name: a, stock: 10}]
- name: cpu-8
  allocatable: {cpu: "8", memory: 32Gi}
  cost: 0.4
  domains: [{name: a, stock: 100}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: east
events:
- at: 0s
  cluster: east
  create:
    name: train
    replicas: 4
    template:
      metadata: {labels: {app: train}}
      spec: {containers: [{name: train, resources: {requests: {cpu: "64"}, limits: {nvidia.com/gpu: "8"}}}]}
- at: 10m
  cluster: east
  create:
    name: web
    replicas: 12
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}
- {at: 1h, cluster: east, delete: {name: train}}
