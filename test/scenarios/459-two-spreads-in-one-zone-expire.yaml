# A StatefulSet with volumes and a Deployment, both with a hard zone spread, run in the only zone that has a node. Each replacement is
# launched in that zone, so the scheduler counts the same zones as before.
# expect: pending == 0
# expect: oldestNodeSeconds <= 90000
# expect: podDays >= 13.6
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 47h
policy: {replacement: {expireAfter: 24h}}
offerings:
- {name: m-8, allocatable: {cpu: 7900m, memory: 28800Mi, pods: '110'}, cost: 0.384, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer}
events:
- {at: 0s, cluster: prod, create: {name: db, replicas: 3, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}}]}}}}
- {at: 5m, cluster: prod, create: {name: web, replicas: 4, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}}}}
