# With Recreate no replacement pod can start first, so the pod stays and nothing is launched for it.
# expect: pending == 0
# expect: evictions == 0
# expect: launches == 1
seed: 1
until: 12h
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
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: mesh}, spec: {minAvailable: 1, selector: {matchLabels: {app: mesh}}}}
events:
- {at: 0s, cluster: prod, create: {name: batch, replicas: 30, kind: Job, duration: 1h, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4096Mi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: mesh, replicas: 1, strategy: Recreate, template: {metadata: {labels: {app: mesh}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
