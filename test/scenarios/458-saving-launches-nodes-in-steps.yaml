# Another offering becomes 14% cheaper, and the pods of 12 nodes take two hours to move. Nodes are launched as the drains advance.
# Without the saving, the total would be 36.9.
# expect: pending == 0
# expect: peakNodes <= 15
# expect: costTotal <= 35
# expect: costPerHour <= 4.2
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 8h
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: n-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.48, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 10m, stop: 1m}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
events:
- {at: 0s, cluster: prod, create: {name: db, replicas: 12, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 7000m, memory: 14336Mi}}}]}}}}
- {at: 1h, offering: n-8, cost: 0.33}
