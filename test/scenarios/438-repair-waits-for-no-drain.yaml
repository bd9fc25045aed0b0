# An expired node is drained for two hours, one pod at a time. Meanwhile a node of a database dies. It is repaired after unreadyAfter.
# expect: pending == 0
# expect: podDays >= 9.41
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 8h30m
policy: {replacement: {expireAfter: 6h}}
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 5m, stop: 30s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
events:
- {at: 0s, cluster: prod, create: {name: shard, replicas: 24, podManagementPolicy: Parallel, kind: StatefulSet, template: {metadata: {labels: {app: shard}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 614Mi}}}]}}}}
- {at: 3h, cluster: prod, create: {name: db, replicas: 5, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 7000m, memory: 14336Mi}}}]}}}}
- {at: 6h5m, cluster: prod, fault: {kind: nodesNotReady, count: 1}}
