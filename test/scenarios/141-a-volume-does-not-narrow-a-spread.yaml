# A db pod is bound to the zone of its volume, and has a node affinity, too. Its spread over instance types still counts the nodes of all
# zones.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 150
seed: 1
until: 20m
offerings:
- {name: c8, allocatable: {cpu: 7920m, memory: 14400Mi}, cost: 0.34, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: c16, allocatable: {cpu: 15920m, memory: 28800Mi}, cost: 0.68, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: c, scheduler: drover, pods: {stop: 30s}, objects: [
  {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, volumeBindingMode: WaitForFirstConsumer}]}]
events:
- {at: 0s, cluster: c, create: {name: api, replicas: 2, template: {metadata: {labels: {app: api}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 2m, cluster: c, create: {name: db, kind: StatefulSet,
    volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], storageClassName: disk}}],
    replicas: 5, template: {metadata: {labels: {app: db}}, spec: {
    affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [
      {matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]}]}}},
    topologySpreadConstraints: [
      {topologyKey: node.kubernetes.io/instance-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}}],
    containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 5m, cluster: c, rollout: {name: db}}
- {at: 341s, cluster: c, scale: {name: api, replicas: 4}}
- {at: 7m, cluster: c, create: {name: worker, replicas: 5, template: {metadata: {labels: {app: worker}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "2", memory: 4Gi}}}]}}}}
