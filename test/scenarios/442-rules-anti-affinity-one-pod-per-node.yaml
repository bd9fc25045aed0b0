# Seven services with three replicas and anti-affinity to themselves share three nodes.
# expect: pending == 0
# expect: costPerHour <= 1.1
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 6h
offerings:
- name: m6a-large
  allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}
  cost: 0.0864
  domains: &id001
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
- name: m6a-2xlarge
  allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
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
- {at: 0s, cluster: prod, create: {name: s0, replicas: 3, template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s1, replicas: 3, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s2, replicas: 3, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s3, replicas: 3, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s4, replicas: 3, template: {metadata: {labels: {app: s4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s5, replicas: 3, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 0s, cluster: prod, create: {name: s6, replicas: 3, template: {metadata: {labels: {app: s6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s6}}}]}}}}}}
