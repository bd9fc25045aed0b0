# Pods with volumes and hard zone spreads run in two of three zones. A node in the third would leave them no place, so none is launched there.
# expect: pending == 0
# expect: oldestNodeSeconds <= 46800
# expect: podDays >= 9.45
# expect: excessEvictions == 0
seed: 1
until: 23h
policy: {replacement: {expireAfter: 12h}}
offerings:
- {name: m-4, allocatable: {cpu: 3900m, memory: 14400Mi, pods: '110'}, cost: 0.192, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
events:
- {at: 0s, cluster: prod, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2500m, memory: 5120Mi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}}}}}
- {at: 5m, cluster: prod, create: {name: queue, replicas: 4, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: queue}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: queue}}}]}}}}
- {at: 15m, cluster: prod, create: {name: api, replicas: 4, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: api}}}]}}}}
