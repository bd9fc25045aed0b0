# One node of a database with local volumes is unreachable for 12 minutes. It is not repaired, and its pod runs again.
# expect: pending == 0
# expect: reclaims == 0
# expect: launches == 3
# expect: nodes == 3
until: 6h
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: prod
  scheduler: drover
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}
events:
- cluster: prod
  create:
    name: db
    kind: StatefulSet
    replicas: 3
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
- {at: 1h, cluster: prod, fault: {kind: nodesNotReady, count: 1, for: 12m}}
