# A node is interrupted while a pod waits there for its volume. The pod gets another one.
# expect: pending == 0
# expect: launches == 2
seed: 1
until: 24h
offerings:
- {allocatable: {cpu: 3900m, memory: 16Gi, pods: '110'}, cost: 0.2, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4}
nodes:
- {launch: 30s, offering: '', register: 20s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, volumeBindingMode: WaitForFirstConsumer}], pods: {start: 20s, stop: 10s}, scheduler: drover}
events:
- {at: 0m, cluster: c, fault: {for: 15m, kind: volumesLate}}
- {at: 0m, cluster: c, create: {kind: StatefulSet, name: s, podManagementPolicy: Parallel, replicas: 1, template: {metadata: {labels: {app: s}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1500m, memory: 3000Mi}}}]}}, volumeClaimTemplates: [{metadata: {name: d0}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disk}}]}}
- {at: 5m, cluster: c, interrupt: {count: 1, notice: 2m, offering: m4}}
