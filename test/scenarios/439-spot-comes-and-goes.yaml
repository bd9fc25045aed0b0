# Spot comes and goes every 10 minutes for 3 hours. The pods return to it only when it has been calm.
# expect: pending == 0
# expect: launches <= 21
# expect: costPerHour <= 0.4
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 7h
offerings:
- name: m6a-2xlarge
  allocatable: &id001 {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
  domains: &id002
  - {name: a, stock: 1000}
  labels: {karpenter.sh/capacity-type: on-demand}
- name: spot-m6a-2xlarge
  allocatable: *id001
  cost: 0.121
  domains: *id002
  labels: {karpenter.sh/capacity-type: spot}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 1m, stop: 10s}
  objects:
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec:
      maxUnavailable: 25%
      selector:
        matchLabels: {app: web}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 21, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 3h, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 3h, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 190m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 200m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 200m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 210m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 220m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 220m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 230m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 4h, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 4h, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 250m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 260m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 260m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 270m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 280m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 280m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 290m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 5h, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 5h, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 310m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 320m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 320m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 330m, offering: spot-m6a-2xlarge, stock: {a: 100}}
- {at: 340m, offering: spot-m6a-2xlarge, stock: {a: 0}}
- {at: 340m, cluster: prod, interrupt: {offering: spot-m6a-2xlarge, count: 3, notice: 2m}}
- {at: 350m, offering: spot-m6a-2xlarge, stock: {a: 100}}
