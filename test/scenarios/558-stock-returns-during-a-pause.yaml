# Only an offering without stock takes the pods. When it has stock again, it is tried at once, although launches pause.
# expect: pending == 0
# expect: timeToBound.max <= 18100
# expect: launches <= 90
seed: 1
until: 9h
offerings:
- {allocatable: {cpu: 1900m, memory: 8Gi, pods: '110'}, cost: 0.1, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m2}
- {allocatable: {cpu: 3900m, memory: 16Gi, pods: '110'}, cost: 0.2, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4}
- {allocatable: {cpu: 7900m, memory: 32Gi, pods: '110'}, cost: 0.4, domains: [{name: a, stock: 1}], name: m8}
- {allocatable: {cpu: 15900m, memory: 64Gi, pods: '110'}, cost: 0.8, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m16}
- {allocatable: {cpu: 31900m, memory: 128Gi, pods: '110'}, cost: 1.6, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m32}
nodes:
- {launch: 30s, offering: '', register: 20s, rejects: {class: x}}
- {launch: 30s, offering: m8, register: 20s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}, {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: nfs}, provisioner: nfs, volumeBindingMode: WaitForFirstConsumer}], pods: {start: 20s, stop: 10s}, scheduler: stock}
events:
- {at: 0m, offering: m8, stock: {a: 0}}
- {at: 0m, cluster: c, create: {name: b0, replicas: 1, template: {metadata: {labels: {app: b0, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b1, replicas: 1, template: {metadata: {labels: {app: b1, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 350m, memory: 700Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b2, replicas: 1, template: {metadata: {labels: {app: b2, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 400m, memory: 800Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b3, replicas: 1, template: {metadata: {labels: {app: b3, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 450m, memory: 900Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b4, replicas: 1, template: {metadata: {labels: {app: b4, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b5, replicas: 1, template: {metadata: {labels: {app: b5, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 550m, memory: 1100Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b6, replicas: 1, template: {metadata: {labels: {app: b6, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 600m, memory: 1200Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b7, replicas: 1, template: {metadata: {labels: {app: b7, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 650m, memory: 1300Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b8, replicas: 1, template: {metadata: {labels: {app: b8, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 700m, memory: 1400Mi}}}]}}}}
- {at: 0m, cluster: c, create: {name: b9, replicas: 1, template: {metadata: {labels: {app: b9, class: x}}, spec: {containers: [{name: c, resources: {requests: {cpu: 750m, memory: 1500Mi}}}]}}}}
- {at: 300m, offering: m8, stock: {a: 9}}
