# From the report aws/karpenter-provider-aws#3575.
# The two services of scenario 80 must not keep an unrelated pool from being consolidated.
# expect: costPerHour <= 1.26
seed: 1
until: 3h
offerings:
- {name: x-m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, labels: {pool: x}, domains: [{name: a, stock: 100}, {name: b,
      stock: 100}]}
- {name: c8, cost: 0.34, allocatable: {cpu: 7910m, memory: 14555Mi, pods: '58'}, labels: &id001 {pool: "y"}, domains: &id002 [{name: a, stock: 100},
    {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, labels: *id001, domains: *id002}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
events:
- {at: 0s, cluster: prod, create: {name: s0, replicas: 1, template: {metadata: {labels: {app: s0}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}], nodeSelector: {pool: x}, containers: [{name: main,
            resources: {requests: {cpu: '3', memory: 1Gi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: s1, replicas: 1, template: {metadata: {labels: {app: s1}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone,
            maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s1}}}], nodeSelector: {pool: x}, containers: [{name: main,
            resources: {requests: {cpu: '3', memory: 1Gi}}}]}}}}
- {at: 10m, cluster: prod, scale: {name: s0, replicas: 2}}
- {at: 15m, cluster: prod, create: {name: batch, replicas: 6, template: {metadata: {labels: {app: batch}}, spec: {nodeSelector: {pool: "y"}, containers: [
          {name: main, resources: {requests: {cpu: '13', memory: 20Gi}}}]}}}}
- {at: 17m, cluster: prod, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}}, spec: {nodeSelector: {pool: "y"}, containers: [
          {name: main, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 30m, cluster: prod, delete: {name: batch}}
