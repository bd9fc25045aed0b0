# In each cluster a workload is left alone on a large node. Its only replica stays if no replacement pod can start first, whatever its weight,
# and no node is launched in vain. With a volume that several nodes can use, it moves.
# expect: clusters.recreate.launches == 1
# expect: clusters.stateful.launches == 1
# expect: clusters.once.launches == 1
# expect: clusters.many.offerings.cpu-16 == 0
# expect: evictions == 1
until: 2h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters:
- {id: recreate, scheduler: drover}
- {id: stateful, scheduler: stock}
- id: once
  scheduler: drover
  objects:
  - &class {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce]}}
- id: many
  scheduler: drover
  objects:
  - *class
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteMany]}}
events:
- {at: 0s, cluster: recreate, create: {name: app, strategy: Recreate, template: &free {
    metadata: {annotations: {fleet.lucy.sh/eviction-weight: "0"}}, spec: {containers: &containers [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: stateful, create: {name: app, kind: StatefulSet, template: *free}}
- {at: 0s, cluster: once, create: &volume {name: app, template: {spec: {containers: *containers,
    volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}}}
- {at: 0s, cluster: many, create: *volume}
- {at: 0s, cluster: recreate, create: &side {name: side, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 0s, cluster: stateful, create: *side}
- {at: 0s, cluster: once, create: *side}
- {at: 0s, cluster: many, create: *side}
- {at: 10m, cluster: recreate, delete: {name: side}}
- {at: 10m, cluster: stateful, delete: {name: side}}
- {at: 10m, cluster: once, delete: {name: side}}
- {at: 10m, cluster: many, delete: {name: side}}
