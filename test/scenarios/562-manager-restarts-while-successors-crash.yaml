# Successors crash, and the manager restarts each hour. After two broken pods, no further one is evicted.
# expect: evictions <= 2
seed: 1
until: 12h
offerings:
- {allocatable: {cpu: 1900m, memory: 8Gi, pods: '110'}, cost: 0.1, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m2, template: v1}
nodes:
- {launch: 30s, offering: '', register: 20s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: w}, spec: {minAvailable: 1, selector: {matchLabels: {app: w}}}}], pods: {start: 20s, stop: 10s}, scheduler: stock}
events:
- {at: 0m, cluster: c, create: {name: w, replicas: 8, template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1500m, memory: 3000Mi}}}]}}}}
- {at: 20m, cluster: c, fault: {kind: podsCrash}}
- {at: 30m, offering: m2, template: v2}
- {at: 60m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 120m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 180m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 240m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 300m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 360m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 420m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 480m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 540m, cluster: c, fault: {for: 1m, kind: managerDown}}
- {at: 600m, cluster: c, fault: {for: 1m, kind: managerDown}}
