# property: safety
# finding: 3-stranded
seed: 101046
until: 220m
policy: {replacement: {expireAfter: 60m}}
offerings:
- {allocatable: {cpu: "4", memory: 16Gi}, cost: 0.191, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], name: m4, template: old}
nodes:
- {launch: 22s, offering: "", register: 61s}
clusters:
- {id: c, objects: [{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}], scheduler: stock}
events:
- {at: 9m, cluster: c, create: {kind: StatefulSet, name: w3, replicas: 2, template: {metadata: {labels: {app: w3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1000Mi}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: w3}}, maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]}}, volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], storageClassName: disk}}]}}
- {at: 64m, cluster: c, rollout: {name: w3}}
- {at: 12m, cluster: c, create: {name: w4, replicas: 2, template: {metadata: {labels: {app: w4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}]}}}}
