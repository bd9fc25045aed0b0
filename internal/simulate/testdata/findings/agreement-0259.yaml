# property: agreement
# finding: abandoned
seed: 259
until: 50m
offerings:
- {name: m6a-xlarge, allocatable: {cpu: 3890m, memory: 14Gi}, cost: 0.1728, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi}, cost: 0.3456, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-4xlarge, allocatable: {cpu: 15890m, memory: 56Gi}, cost: 0.6912, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi}, cost: 1.3824, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47890m, memory: 174Gi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: 50s}]
clusters:
- id: c
  scheduler: drover
  pods: {}
  staticNodes: [{count: 1, labels: {topology.kubernetes.io/zone: a}, allocatable: {cpu: "8", memory: 32Gi}}]
events:
- {at: 5m, cluster: c, create: {name: w0, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 12Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w0, replicas: 7}}
- {at: 0m, cluster: c, create: {name: w1, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 4Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 10m, cluster: c, create: {name: w2, kind: Deployment, replicas: 8, template: {metadata: {labels: {app: w2}}, spec: {topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w2}}}], containers: [{name: c, resources: {requests: {cpu: "1", memory: 3Gi}, limits: {}}}]}}}}
- {at: 5m, cluster: c, create: {name: w3, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: "12", memory: 12Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w3}}
- {at: 0m, cluster: c, create: {name: w4, kind: StatefulSet, replicas: 9, template: {metadata: {labels: {app: w4}}, spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: "4", memory: 12Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w4}}
- {at: 0m, cluster: c, create: {name: w5, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: "6", memory: 30Gi, nvidia.com/gpu: "2"}, limits: {nvidia.com/gpu: "2"}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w5}}
- {at: 5m, cluster: c, create: {name: w6, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: w6}}, spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: "4", memory: 20Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w6}}
