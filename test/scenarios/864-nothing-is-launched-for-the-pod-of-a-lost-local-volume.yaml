# A machine ends with the local volume of a replica. That replica can run nowhere else, so nothing is launched for it.
# expect: launches == 3
# expect: pending == 1
# expect: reclaims == 0
until: 4h
offerings:
- {name: m-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 50}]}
nodes: [{offering: '', launch: 20s, register: 30s}]
clusters:
- id: prod
  scheduler: stock
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}
events:
- cluster: prod
  create:
    name: db
    kind: StatefulSet
    replicas: 3
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]
    template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
- {at: 1h, cluster: prod, fault: {kind: machinesDie, count: 1}}
