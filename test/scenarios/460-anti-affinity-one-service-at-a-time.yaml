# Seven services with anti-affinity start five minutes apart. Each pod gets a node, and these are merged.
# expect: pending == 0
# expect: costPerHour <= 1.3
# expect: outageSeconds == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 24h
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
  scheduler: stock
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
- {at: 0m, cluster: prod, create: {name: s0, replicas: 3, template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}}]}}}}}}
- {at: 5m, cluster: prod, create: {name: s1, replicas: 3, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}}]}}}}}}
- {at: 10m, cluster: prod, create: {name: s2, replicas: 3, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}}}}}}
- {at: 15m, cluster: prod, create: {name: s3, replicas: 3, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s3}}}]}}}}}}
- {at: 20m, cluster: prod, create: {name: s4, replicas: 3, template: {metadata: {labels: {app: s4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}}}}}}
- {at: 25m, cluster: prod, create: {name: s5, replicas: 3, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}}}}}
- {at: 30m, cluster: prod, create: {name: s6, replicas: 3, template: {metadata: {labels: {app: s6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s6}}}]}}}}}}
