# The provisioner is silent for 15 minutes. The pods keep the nodes that the scheduler has chosen, and cause no trial.
# expect: pending == 0
# expect: launches <= 3
# expect: reclaims == 0
# expect: timeToBound.p50 >= 890
# expect: timeToBound.max <= 900
until: 30m
offerings:
- {name: m2, cost: 0.1, allocatable: {cpu: '2', memory: 8Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m4, cost: 0.2, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m8, cost: 0.4, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m16, cost: 0.8, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m32, cost: 1.6, allocatable: {cpu: '32', memory: 128Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: '', launch: 30s, register: 20s}]
clusters:
- id: c
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]
events:
- {cluster: c, fault: {kind: volumesLate, for: 15m}}
- {cluster: c, create: {name: db0, kind: StatefulSet, volumeClaimTemplates: &claims [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {spec: {containers: [{name: c, resources: {requests: {cpu: 300m}}}]}}}}
- {cluster: c, create: {name: db1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 350m}}}]}}}}
- {cluster: c, create: {name: db2, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 400m}}}]}}}}
- {cluster: c, create: {name: db3, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 450m}}}]}}}}
- {cluster: c, create: {name: db4, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
- {cluster: c, create: {name: db5, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 550m}}}]}}}}
- {cluster: c, create: {name: db6, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 600m}}}]}}}}
- {cluster: c, create: {name: db7, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 650m}}}]}}}}
- {cluster: c, create: {name: db8, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 700m}}}]}}}}
- {cluster: c, create: {name: db9, kind: StatefulSet, volumeClaimTemplates: *claims, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 750m}}}]}}}}
