# The only node of a zone fails for good, and stays for its local volume. Hours later, new pods get the cheap nodes of that zone.
# expect: pending == 0
# expect: nodes == 5
# expect: len(zones) == 1
until: 6h
offerings:
- {name: cheap, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.1, domains: [{name: a, stock: 100}]}
- {name: dear, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.3, domains: [{name: b, stock: 100}]}
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: prod
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}
events:
- cluster: prod
  create:
    name: db
    kind: StatefulSet
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
- {at: 1h, cluster: prod, fault: {kind: nodesNotReady, count: 1}}
- {at: 4h, cluster: prod, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
