# A database with a local volume is scaled to 0 for two hours. A service would fit on its node, but no saving moves it there.
# expect: pending == 0
# expect: evictions == 0
# expect: launches == 2
until: 4h
policy: {evictionPrice: 0.001}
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
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]
    template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
- {at: 10m, cluster: prod, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "300m"}}}]}}}}
- {at: 1h, cluster: prod, scale: {name: db, replicas: 0}}
- {at: 3h, cluster: prod, scale: {name: db, replicas: 1}}
