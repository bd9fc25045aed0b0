# A filter that Drover does not know rejects a database on the cheap offering, so its pods get the dear one. Then their volumes are bound,
# which restricts the pods to one zone. Drover still knows that the cheap offering has failed, and evicts no pod to try it again.
# expect: pending == 0
# expect: evictions == 0
# expect: launches <= 7
seed: 1
until: 6h
offerings:
- {name: m4, allocatable: {cpu: 3920m, memory: 14Gi}, cost: 0.192, domains: &zones [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m16, allocatable: {cpu: 15920m, memory: 56Gi}, cost: 0.768, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}, {offering: m4, launch: 30s, register: 20s, rejects: {app: db}}]
clusters:
- id: c
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]
events:
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, podManagementPolicy: Parallel, replicas: 3,
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}],
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 8Gi}}}]}}}}
