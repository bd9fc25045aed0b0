# A service grows a little. Then protected pods with anti-affinity get one node after the other. Only the first of these have room for the service.
# expect: pending == 0
# expect: costPerHour <= 5.1
until: 24h
offerings:
- {name: m2, cost: 0.1, allocatable: {cpu: 1900m, memory: 8Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
- {name: m4, cost: 0.2, allocatable: {cpu: 3900m, memory: 16Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
- {name: m8, cost: 0.4, allocatable: {cpu: 7900m, memory: 32Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
- {name: m16, cost: 0.8, allocatable: {cpu: 15900m, memory: 64Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
- {name: m32, cost: 1.6, allocatable: {cpu: 31900m, memory: 128Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
- {name: m64, cost: 3.2, allocatable: {cpu: 63900m, memory: 256Gi, pods: '110'}, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: on-demand}}
clusters:
- {id: c, scheduler: drover, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ag}, spec: {selector: {matchLabels: {app: ag}}, template: {metadata: {labels: {app: ag}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 1Gi}}}]}}}}]}
events:
- {at: 0s, cluster: c, create: {name: w, replicas: 58, template: {metadata: {labels: {app: w}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1', memory: 1Gi}}}]}}}}
- {at: 300s, cluster: c, scale: {name: w, replicas: 59}}
- {at: 360s, cluster: c, scale: {name: w, replicas: 60}}
- {at: 420s, cluster: c, scale: {name: w, replicas: 61}}
- {at: 500s, cluster: c, create: {name: d, replicas: 1, template: {metadata: {labels: {app: d}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1', memory: 1Gi}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: d}}}]}}}}}}
- {at: 600s, cluster: c, scale: {name: d, replicas: 2}}
- {at: 690s, cluster: c, scale: {name: d, replicas: 3}}
- {at: 780s, cluster: c, scale: {name: d, replicas: 4}}
- {at: 870s, cluster: c, scale: {name: d, replicas: 5}}
- {at: 960s, cluster: c, scale: {name: d, replicas: 6}}
- {at: 1050s, cluster: c, scale: {name: d, replicas: 7}}
- {at: 1140s, cluster: c, scale: {name: d, replicas: 8}}
- {at: 1230s, cluster: c, scale: {name: d, replicas: 9}}
- {at: 1320s, cluster: c, scale: {name: d, replicas: 10}}
- {at: 1410s, cluster: c, scale: {name: d, replicas: 11}}
- {at: 1500s, cluster: c, scale: {name: d, replicas: 12}}
- {at: 1590s, cluster: c, scale: {name: d, replicas: 13}}
- {at: 1680s, cluster: c, scale: {name: d, replicas: 14}}
- {at: 1770s, cluster: c, scale: {name: d, replicas: 15}}
- {at: 1860s, cluster: c, scale: {name: d, replicas: 16}}
