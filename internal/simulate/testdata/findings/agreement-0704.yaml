# property: agreement
# finding: EMPTY
seed: 704
until: 50m
offerings:
- {name: c6a-4xlarge, allocatable: {cpu: 15890m, memory: 28Gi}, cost: 0.612, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: r6a-2xlarge, allocatable: {cpu: 7890m, memory: 58Gi}, cost: 0.4536, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g4dn-2xlarge, allocatable: {cpu: 7890m, memory: 28Gi, nvidia.com/gpu: "1"}, cost: 0.752, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g6-8xlarge, allocatable: {cpu: 31890m, memory: 115Gi, nvidia.com/gpu: "1"}, cost: 2.0144, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
- {name: g4dn-12xlarge, allocatable: {cpu: 47890m, memory: 174Gi, nvidia.com/gpu: "4"}, cost: 3.912, domains: [{name: a, stock: 99}, {name: b, stock: 99}]}
nodes: [{offering: "", launch: 10s, register: 50s}, {offering: g4dn-12xlarge, launch: 10s, register: 50s}]
clusters:
- id: c
  scheduler: drover
  objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: default}, spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 1Gi}}}]}}}}]
  pods: {start: 20s, stop: 30s}
  staticNodes: [{count: 1, labels: {topology.kubernetes.io/zone: a}, allocatable: {cpu: "4", memory: 32Gi}}]
events:
- {at: 5m, cluster: c, create: {name: w0, kind: Deployment, replicas: 5, template: {metadata: {labels: {app: w0}}, spec: {topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: w0}}}], containers: [{name: c, resources: {requests: {cpu: "3", memory: 15Gi}, limits: {}}}]}}}}
- {at: 0m, cluster: c, create: {name: w1, kind: StatefulSet, replicas: 8, template: {metadata: {labels: {app: w1}}, spec: {topologySpreadConstraints: [{maxSkew: 2, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w1}}}], containers: [{name: c, resources: {requests: {cpu: "4", memory: 20Gi}, limits: {}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w1}}
- {at: 10m, cluster: c, create: {name: w2, kind: StatefulSet, replicas: 9, template: {metadata: {labels: {app: w2}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2", memory: 10Gi}, limits: {}}}]}}}}
- {at: 10m, cluster: c, create: {name: w3, kind: StatefulSet, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: "12", memory: 60Gi, nvidia.com/gpu: "1"}, limits: {nvidia.com/gpu: "1"}}}]}}}}
- {at: 20m0s, cluster: c, delete: {name: w3}}
- {at: 0m, cluster: c, create: {name: w4, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: w4}}, spec: {topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: w4}}}], containers: [{name: c, resources: {requests: {cpu: "2", memory: 6Gi}, limits: {}}}]}}}}
- {at: 9m, cluster: c, create: {name: zonal, replicas: 3, template: {metadata: {labels: {app: zonal}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: zonal}}}]}}}}}}
