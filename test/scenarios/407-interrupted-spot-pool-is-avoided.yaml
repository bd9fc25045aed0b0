# One spot pool of an offerings file ends its node every six minutes. Another one costs 11% more.
# expect: pending == 0
# expect: launches <= 9
seed: 1
until: 4h
offerings:
- name: m6a-2xlarge
  allocatable: &id002 {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
  domains: &id001
  - {name: a, stock: 1000}
  labels: {karpenter.sh/capacity-type: on-demand}
- name: m6i-2xlarge
  allocatable: &id003 {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.384
  domains: *id001
  labels: {karpenter.sh/capacity-type: on-demand}
- name: spot-m6a-2xlarge
  allocatable: *id002
  cost: 0.121
  domains: *id001
  labels: {karpenter.sh/capacity-type: spot}
- name: spot-m6i-2xlarge
  allocatable: *id003
  cost: 0.1344
  domains: *id001
  labels: {karpenter.sh/capacity-type: spot}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 1m, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 7, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 1h, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 66m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 72m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 78m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 84m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 90m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 96m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 102m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 108m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 114m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 2h, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 126m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 132m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 138m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 144m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 150m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 156m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 162m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 168m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
- {at: 174m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 1, notice: 2m}}
