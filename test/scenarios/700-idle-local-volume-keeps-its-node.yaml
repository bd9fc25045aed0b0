# A Deployment with a local volume is scaled to 0 for five minutes. Its node stays, and its pod runs again.
# expect: pending == 0
# expect: reclaims == 0
# expect: launches == 1
until: 3h
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: prod
  scheduler: drover
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/local, volumeBindingMode: WaitForFirstConsumer, parameters: {topologyKey: kubernetes.io/hostname}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
events:
- cluster: prod
  create:
    name: db
    template:
      metadata: {labels: {app: db}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: "3"}}}]
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
- {at: 1h, cluster: prod, scale: {name: db, replicas: 0}}
- {at: 1h5m, cluster: prod, scale: {name: db, replicas: 1}}
