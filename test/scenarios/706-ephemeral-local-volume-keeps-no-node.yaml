# The node of a pod with a generic ephemeral volume on a local disk dies. It is repaired.
# expect: pending == 0
# expect: launches == 2
# expect: nodes == 1
until: 3h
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
    name: cache
    template:
      spec:
        containers: [{name: c, resources: {requests: {cpu: "3"}}}]
        volumes:
        - name: scratch
          ephemeral: {volumeClaimTemplate: {spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}}
- {at: 1h, cluster: prod, fault: {kind: nodesNotReady, count: 1}}
