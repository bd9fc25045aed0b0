# Only the dear offerings get the label that a DaemonSet selects. Later pods get cheap nodes without room for it.
# expect: pending == 0
# expect: costPerHour <= 6
# expect: launches <= 12
seed: 1
until: 6h
offerings:
- {allocatable: {cpu: 1900m, memory: 8Gi, pods: '110'}, cost: 0.1, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m2}
- {allocatable: {cpu: 3900m, memory: 16Gi, pods: '110'}, cost: 0.2, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4}
- {allocatable: {cpu: 7900m, memory: 32Gi, pods: '110'}, cost: 2.0, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], labels: {pool: gpu}, name: gpu8}
- {allocatable: {cpu: 15900m, memory: 64Gi, pods: '110'}, cost: 4.0, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], labels: {pool: gpu}, name: gpu16}
nodes:
- {launch: 30s, offering: '', register: 20s}
- {labels: {ready: 'yes'}, launch: 30s, offering: gpu8, register: 20s, usable: 30s}
- {labels: {ready: 'yes'}, launch: 30s, offering: gpu16, register: 20s, usable: 30s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: l}, spec: {selector: {matchLabels: {app: l}}, template: {metadata: {labels: {app: l}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], nodeSelector: {ready: 'yes'}}}}}], pods: {start: 20s, stop: 10s}, scheduler: stock}
events:
- {at: 0m, cluster: c, create: {name: g, replicas: 1, template: {metadata: {labels: {app: g}}, spec: {containers: [{name: c, resources: {requests: {cpu: 7500m, memory: 15000Mi}}}], nodeSelector: {pool: gpu}}}}}
- {at: 40m, cluster: c, create: {name: big, replicas: 10, template: {metadata: {labels: {app: big}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3500m, memory: 7000Mi}}}]}}}}
