# Thirty small databases have two volumes each, and a node attaches 27. The first node shows that, and no trials follow.
# expect: pending == 0
# expect: costPerHour <= 0.8
# expect: launches <= 4
seed: 1
until: 3h
offerings:
- {name: m2, allocatable: {cpu: '2', memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m4, allocatable: {cpu: '4', memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m8, allocatable: {cpu: '8', memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m16, allocatable: {cpu: '16', memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m32, allocatable: {cpu: '32', memory: 128Gi}, cost: 1.6, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
nodes:
- {offering: '', launch: 30s, register: 20s, attachLimits: {disk: 27}}
clusters:
- {id: c, scheduler: stock, pods: {start: 20s, stop: 10s}, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}]}
events:
- {at: 0s, cluster: c, create: {name: s0, replicas: 1, kind: StatefulSet, volumeClaimTemplates: &claims [{metadata: {name: d0}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}, {metadata: {name: d1}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s1, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s2, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s3, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s4, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s5, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s6, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s7, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s7}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s8, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s8}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s9, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s9}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s10, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s10}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s11, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s11}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s12, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s12}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s13, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s13}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s14, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s14}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s15, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s15}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s16, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s16}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s17, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s17}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s18, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s18}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s19, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s19}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s20, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s20}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s21, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s21}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s22, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s22}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s23, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s23}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s24, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s24}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s25, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s25}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s26, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s26}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s27, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s27}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 400Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s28, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s28}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 500Mi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s29, replicas: 1, kind: StatefulSet, volumeClaimTemplates: *claims, template: {metadata: {labels: {app: s29}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}
