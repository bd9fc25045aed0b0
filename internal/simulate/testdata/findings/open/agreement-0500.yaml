# property: agreement
# finding: abandoned
seed: 500
until: 50m
offerings:
- {name: c6a-4xlarge, allocatable: {cpu: 15890m, memory: 28Gi}, cost: 0.612, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m6a-4xlarge, allocatable: {cpu: 15890m, memory: 56Gi}, cost: 0.6912, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: r6a-2xlarge, allocatable: {cpu: 7890m, memory: 58Gi}, cost: 0.4536, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g4dn-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47890m, memory: 174Gi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: 3m}]
clusters:
- id: c
  scheduler: drover
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: default}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 1Gi}}}]}}}}]
  pods: {}
events:
- {at: 5m, cluster: c, create: {name: w0, kind: StatefulSet, replicas: 1, template: {metadata: {labels: {app: w0}}, spec: {containers: [{name: c, resources: {requests: {cpu: "24", memory: 96Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w0}}
- {at: 10m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 7, template: {metadata: {labels: {app: w1}}, spec: {nodeSelector: {topology.kubernetes.io/zone: a}, containers: [{name: c, resources: {requests: {cpu: "2", memory: 6Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, scale: {name: w1, replicas: 1}}
- {at: 0m, cluster: c, create: {name: w2, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4", memory: 16Gi}, limits: {}}}]}}}}
