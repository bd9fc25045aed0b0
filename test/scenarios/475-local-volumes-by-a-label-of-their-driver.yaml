# Volumes name their nodes by another label than the host name. The nodes get a new template, and the pods are restarted.
# expect: pending == 0
# expect: launches == 2
# expect: reclaims == 0
# expect: timeToBound.max <= 65
until: 3h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters:
- id: c
  pods: {start: 30s, stop: 30s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: local, volumeBindingMode: WaitForFirstConsumer,
    parameters: {topologyKey: fleet.lucy.sh/machine}}
events:
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, replicas: 3, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1800m"}}}]}},
    volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}]}}
- {at: 0s, cluster: c, create: {name: backup, kind: Job, duration: 5h, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "200m"}}}]}}}}
- {at: 1h, offering: m4, template: t2}
- {at: 2h, cluster: c, rollout: {name: db}}
