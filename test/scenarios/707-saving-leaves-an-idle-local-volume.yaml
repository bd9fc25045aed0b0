# A service runs beside an idle local volume, and a cheaper node would hold it. No node is launched, and no pod is evicted.
# expect: pending == 0
# expect: evictions == 0
# expect: launches == 1
until: 3h
policy: {evictionPrice: 0.001}
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 100}]}
- {name: m-1, allocatable: {cpu: 900m, memory: 3600Mi}, cost: 0.02, domains: [{name: a, stock: 100}]}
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
- {at: 10m, cluster: prod, create: {name: web, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
