# A node expires, and there is no stock for another. At this deadline its pods take the room of a database that is scaled to 0.
# expect: pending == 0
# expect: evictions == 4
# expect: reclaims == 1
until: 4h
policy: {replacement: {expireAfter: 3h}}
offerings:
- {name: m-4, template: old, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 2}]}
nodes: [{offering: '', launch: 20s, register: 30s}]
clusters:
- id: prod
  scheduler: stock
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
- {at: 5m, cluster: prod, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 30m, cluster: prod, scale: {name: db, replicas: 0}}
