# From the report aws/karpenter-provider-aws#6668.
# Six pods of one core, at most two on an instance type; three small types would do.
# expect: pending == 0
# expect: costPerHour <= 0.7
seed: 1
until: 3h
offerings:
- {name: c2, cost: 0.085, allocatable: {cpu: 1930m, memory: 3188Mi, pods: '29'}, domains: &id001 [{name: a, stock: 100}, {name: b, stock: 100},
    {name: c, stock: 100}]}
- {name: c4, cost: 0.17, allocatable: {cpu: 3920m, memory: 6977Mi, pods: '58'}, domains: *id001}
- {name: c8, cost: 0.34, allocatable: {cpu: 7910m, memory: 14555Mi, pods: '58'}, domains: *id001}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, domains: *id001}
- {name: m2, cost: 0.096, allocatable: {cpu: 1930m, memory: 6977Mi, pods: '29'}, domains: *id001}
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, domains: *id001}
- {name: m8, cost: 0.384, allocatable: {cpu: 7910m, memory: 29710Mi, pods: '58'}, domains: *id001}
- {name: m16, cost: 0.768, allocatable: {cpu: 15890m, memory: 60020Mi, pods: '234'}, domains: *id001}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 6, template: {metadata: {labels: {app: web}}, spec: {topologySpreadConstraints: [{topologyKey: node.kubernetes.io/instance-type,
            maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}, minDomains: 3}], containers: [{name: main,
            resources: {requests: {cpu: '1', memory: 1Gi}}}]}}}}
