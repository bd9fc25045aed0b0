# A model loads for longer than the deadline of a drain. Its successor is awaited, so that one pod does not keep eight GPUs.
# expect: pending == 0
# expect: costPerHour <= 1.1
# expect: launches <= 3
# expect: outageSeconds == 0
seed: 1
until: 24h
offerings:
- name: g5-xlarge
  allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58', nvidia.com/gpu: '1'}
  cost: 1.006
  domains: &id001
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
- name: g5-48xlarge
  allocatable: {cpu: 191450m, memory: 723299Mi, pods: '345', nvidia.com/gpu: '8'}
  cost: 16.288
  domains: *id001
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 18m, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: train, replicas: 1, kind: Job, duration: 1h, template: {metadata: {labels: {app: train}}, spec: {containers: [{name: c, resources: {requests: {cpu: 100000m, memory: 8000Mi}, limits: {nvidia.com/gpu: '6'}}}]}}}}
- {at: 5m, cluster: prod, create: {name: llm, replicas: 1, template: {metadata: {labels: {app: llm}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 8000Mi}, limits: {nvidia.com/gpu: '1'}}}]}}}}
