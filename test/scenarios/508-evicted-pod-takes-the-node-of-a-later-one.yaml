# A new node is reserved only for pods that are pending. No saving relies on more, so no drain is withdrawn.
# expect: pending == 0
# expect: launches <= 11
# expect: nodes <= 6
# expect: excessEvictions == 0
seed: 3743
until: 50m
offerings:
- {name: m6a-xlarge, allocatable: {cpu: 3890m, memory: 14Gi}, cost: 0.1728, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: m6a-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi}, cost: 0.3456, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: c6a-4xlarge, allocatable: {cpu: 15890m, memory: 28Gi}, cost: 0.612, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: r6a-2xlarge, allocatable: {cpu: 7890m, memory: 58Gi}, cost: 0.4536, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: m6a-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi}, cost: 1.3824, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g4dn-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47890m, memory: 174Gi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: 50s}]
clusters:
- id: c
  scheduler: drover
  pods: {}
events:
- {at: 10m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 1, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 8Gi}, limits: {}}}]}}}}
- {at: 0m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 3, template: {metadata: {labels: {app: w1}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w1}}
- {at: 0m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 5, template: {metadata: {labels: {app: w2}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w2}}}]}}, containers: [{name: c, resources: {requests: {cpu: "3", memory: 3Gi}, limits: {}}}]}}}}
- {at: 0m, cluster: c, create: {name: w3, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 6Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w3, replicas: 5}}
- {at: 10m, cluster: c, create: {name: w4, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: "24", memory: 120Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w4}}
- {at: 0m, cluster: c, create: {name: w5, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: w5}}, spec: {topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w5}}}], containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w5, replicas: 1}}
- {at: 0m, cluster: c, create: {name: w6, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: w6}}, spec: {containers: [{name: c, resources: {requests: {cpu: "16", memory: 16Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w6}}
