# Three pods with volumes are left on a large node. The small node for them is launched in their zone.
# expect: pending == 0
# expect: costPerHour <= 0.2
# expect: launches <= 3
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
events:
- {at: 0s, cluster: prod, create: {name: batch, replicas: 28, kind: Job, duration: 1h, template: {metadata: {labels: {app: batch}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4096Mi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: db, replicas: 3, kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: ebs, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
