# One volume is of a driver with a low attach limit. That does not limit the volumes of the other driver.
# expect: pending == 0
# expect: costPerHour <= 0.21
seed: 1
until: 24h
offerings:
- {allocatable: {cpu: 1900m, memory: 8Gi, pods: '110'}, cost: 0.1, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m2}
- {allocatable: {cpu: 3900m, memory: 16Gi, pods: '110'}, cost: 0.2, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4}
- {allocatable: {cpu: 7900m, memory: 32Gi, pods: '110'}, cost: 0.4, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m8}
- {allocatable: {cpu: 15900m, memory: 64Gi, pods: '110'}, cost: 0.8, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m16}
- {allocatable: {cpu: 31900m, memory: 128Gi, pods: '110'}, cost: 1.6, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m32}
nodes:
- {attachLimits: {disk: 25, nfs: 3}, launch: 30s, offering: '', register: 20s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, volumeBindingMode: WaitForFirstConsumer}], pods: {start: 20s, stop: 10s}, scheduler: stock}
events:
- {at: 0m, cluster: c, create: {kind: StatefulSet, name: s, podManagementPolicy: Parallel, replicas: 1, template: {metadata: {labels: {app: s}}, spec: {containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}, volumeClaimTemplates: [{metadata: {name: d0}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: nfs}}]}}
- {at: 10m, cluster: c, create: {kind: StatefulSet, name: t, podManagementPolicy: Parallel, replicas: 48, template: {metadata: {labels: {app: t}}, spec: {containers: [{name: c, resources: {requests: {cpu: 50m, memory: 100Mi}}}]}}, volumeClaimTemplates: [{metadata: {name: d0}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: disk}}]}}
