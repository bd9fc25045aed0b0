# Three pods leave 64 cores, although that saves under 5% of a bill that has one full GPU node.
# expect: pending == 0
# expect: costPerHour <= 55.3
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 48h
offerings:
- name: m6a-large
  allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}
  cost: 0.0864
  domains: &id001
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
- name: m6a-xlarge
  allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}
  cost: 0.1728
  domains: *id001
- name: m6a-2xlarge
  allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
  domains: *id001
- name: m6a-4xlarge
  allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}
  cost: 0.6912
  domains: *id001
- name: m6a-8xlarge
  allocatable: {cpu: 31850m, memory: 118312Mi, pods: '234'}
  cost: 1.3824
  domains: *id001
- name: m6a-16xlarge
  allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}
  cost: 2.7648
  domains: *id001
- name: p5-48xlarge
  allocatable: {cpu: 191450m, memory: 1938410Mi, pods: '100', nvidia.com/gpu: '8'}
  cost: 55.04
  domains:
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
  taints:
  - {key: nvidia.com/gpu, effect: NoSchedule}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 60, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: llm, replicas: 1, template: {metadata: {labels: {app: llm}}, spec: {tolerations: [{key: nvidia.com/gpu, operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 90000m, memory: 900000Mi}, limits: {nvidia.com/gpu: '8'}}}]}}}}
- {at: 1h, cluster: prod, scale: {name: web, replicas: 3}}
