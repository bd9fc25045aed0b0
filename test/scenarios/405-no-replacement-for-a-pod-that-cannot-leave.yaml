# The budget of the only pod allows no eviction, so its expired node needs no replacement.
# expect: pending == 0
# expect: launches <= 2
seed: 1
until: 47h
policy:
  replacement: {expireAfter: 24h}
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
  - apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: ebs}
    provisioner: ebs.csi.aws.com
    volumeBindingMode: WaitForFirstConsumer
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: db}
    spec:
      minAvailable: 1
      selector:
        matchLabels: {app: db}
events:
- {at: 0s, cluster: prod, create: {name: db, replicas: 1, kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: ebs, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 8000Mi}}}]}}}}
