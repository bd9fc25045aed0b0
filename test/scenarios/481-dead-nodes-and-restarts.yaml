# Two of six nodes die. Restarts of the autoscaler do not start the hold of their repairs again.
# expect: pending == 0
# expect: podDays >= 5.7
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 24h
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi, pods: '110'}, cost: 0.192, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
events:
- {at: 0s, cluster: prod, create: {name: db, replicas: 6, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 6144Mi}}}]}}}}
- {at: 1h, cluster: prod, fault: {kind: nodesNotReady, count: 2}}
- {at: 2h, restart: autoscaler}
- {at: 3h, restart: autoscaler}
- {at: 4h, restart: autoscaler}
- {at: 5h, restart: autoscaler}
- {at: 6h, restart: autoscaler}
- {at: 7h, restart: autoscaler}
- {at: 8h, restart: autoscaler}
