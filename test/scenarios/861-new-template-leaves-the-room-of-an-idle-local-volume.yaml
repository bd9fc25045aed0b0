# A database with a local volume is scaled to 0, and two other nodes get a new template. Their pods go to new nodes, so the database can return.
# expect: pending == 0
# expect: evictions == 8
# expect: launches == 5
until: 6h
offerings:
- {name: m-4, template: old, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 50}]}
nodes: [{offering: '', launch: 20s, register: 30s}]
clusters:
- id: prod
  scheduler: drover
  pods: {start: 15s, stop: 10s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}
events:
- cluster: prod
  create:
    name: db
    kind: StatefulSet
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]
    template: {spec: {containers: [{name: c, resources: {requests: {cpu: 3500m}}}]}}
- {at: 5m, cluster: prod, create: {name: web, replicas: 8, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 30m, cluster: prod, scale: {name: db, replicas: 0}}
- {at: 1h, offering: m-4, template: new}
- {at: 5h, cluster: prod, scale: {name: db, replicas: 1}}
