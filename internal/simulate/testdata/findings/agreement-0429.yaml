# property: agreement
# finding: EMPTY
# finding: abandoned
seed: 429
until: 50m
offerings:
- {name: m6a-xlarge, allocatable: {cpu: 3890m, memory: 14Gi}, cost: 0.1728, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi}, cost: 0.3456, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c6a-4xlarge, allocatable: {cpu: 15890m, memory: 28Gi}, cost: 0.612, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: r6a-2xlarge, allocatable: {cpu: 7890m, memory: 58Gi}, cost: 0.4536, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi}, cost: 1.3824, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g4dn-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47890m, memory: 174Gi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: 50s}]
clusters:
- id: c
  scheduler: drover
  pods: {start: 20s, stop: 30s}
events:
- {at: 0m, cluster: c, create: {name: w0, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: "12", memory: 24Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w0}}
- {at: 0m, cluster: c, create: {name: w1, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: "6", memory: 6Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w1, replicas: 2}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: w2}}, spec: {topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w2}}}], containers: [{name: c, resources: {requests: {cpu: "2", memory: 10Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w2, replicas: 7}}
- {at: 10m, cluster: c, create: {name: w3, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: "8", memory: 24Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w3}}
- {at: 0m, cluster: c, create: {name: w4, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: "6", memory: 6Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w4}}
- {at: 0m, cluster: c, create: {name: w5, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w5}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 20Gi}, limits: {}}}]}}}}
- {at: 0m, cluster: c, create: {name: w6, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w6}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 20Gi}, limits: {}}}]}}}}
