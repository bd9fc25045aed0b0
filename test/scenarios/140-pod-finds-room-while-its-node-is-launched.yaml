# A node is launched for a db pod, which finds other room in the meantime. The cluster is too full for a consolidation, but the empty
# node has to be noticed.
# expect: pending == 0
# expect: emptyNodes == 0
seed: 1
until: 20m
offerings:
- {name: c16, allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m4, allocatable: {cpu: 3920m, memory: 14400Mi}, cost: 0.192, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover, pods: {stop: 30s}, objects: [
  {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, volumeBindingMode: WaitForFirstConsumer}]}]
events:
- {at: 0s, cluster: c, create: {name: admin, replicas: 1, template: {metadata: {labels: {app: admin}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: api, replicas: 2, template: {metadata: {labels: {app: api}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, replicas: 4, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 2m, cluster: c, create: {name: db, kind: StatefulSet,
    volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], storageClassName: disk}}],
    replicas: 5, template: {metadata: {labels: {app: db}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 5m, cluster: c, rollout: {name: db}}
- {at: 341s, cluster: c, scale: {name: api, replicas: 1}}
- {at: 7m, cluster: c, scale: {name: web, replicas: 15}}
- {at: 7m, cluster: c, create: {name: worker, replicas: 9, template: {metadata: {labels: {app: worker}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}}}]}}}}
