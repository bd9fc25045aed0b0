# A proxy has a required affinity to the node of a protected database. The node expires, and takes the proxy again after a rollout.
# expect: pending == 0
# expect: timeToBound.max <= 300
# expect: evictions == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 36h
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
- {at: 0s, cluster: prod, create: {name: db, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}], kind: StatefulSet, template: {metadata: {labels: {app: db}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4096Mi}}}]}}}}
- {at: 5m, cluster: prod, create: {name: proxy, replicas: 1, strategy: Recreate, template: {metadata: {labels: {app: proxy}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1024Mi}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}}}}}
- {at: 26h, cluster: prod, rollout: {name: proxy}}
