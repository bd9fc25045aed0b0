# The pods prefer not to run on Fargate, as the EBS controller does. Every node meets that, so it prevents no merge.
# expect: pending == 0
# expect: costPerHour <= 0.8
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
- {at: 0s, cluster: prod, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}], affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}]}}]}}}}}}
- {at: 10m, cluster: prod, scale: {name: web, replicas: 2}}
- {at: 15m, cluster: prod, scale: {name: web, replicas: 3}}
- {at: 20m, cluster: prod, scale: {name: web, replicas: 4}}
- {at: 25m, cluster: prod, scale: {name: web, replicas: 5}}
- {at: 30m, cluster: prod, scale: {name: web, replicas: 6}}
- {at: 35m, cluster: prod, scale: {name: web, replicas: 7}}
- {at: 40m, cluster: prod, scale: {name: web, replicas: 8}}
- {at: 45m, cluster: prod, scale: {name: web, replicas: 9}}
- {at: 50m, cluster: prod, scale: {name: web, replicas: 10}}
- {at: 55m, cluster: prod, scale: {name: web, replicas: 11}}
- {at: 1h, cluster: prod, scale: {name: web, replicas: 12}}
- {at: 65m, cluster: prod, scale: {name: web, replicas: 13}}
- {at: 70m, cluster: prod, scale: {name: web, replicas: 14}}
