# Nine pods come at once, and three nodes are allowed. Those of the smallest type would not hold them.
# expect: pending == 0
# expect: nodes <= 3
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 6h
policy:
  limits:
  - {machines: 3}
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
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
  objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agents}
    spec:
      selector:
        matchLabels: {app: agents}
      template:
        metadata:
          labels: {app: agents}
        spec:
          containers:
          - name: c
            resources:
              requests: {cpu: 300m, memory: 600Mi}
events:
- {at: 0s, cluster: prod, create: {name: s0, replicas: 3, template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s1, replicas: 3, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s2, replicas: 3, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}}}}}
