# source: aws/karpenter-provider-aws#7949
# Fifteen services of two replicas run on 30 spot nodes in three zones. One spot node would hold them all, but then one interruption would stop
# every service. The merge takes two nodes in two zones, at the same price.
# expect: pending == 0
# expect: costPerHour <= 1.8
# expect: nodes >= 2
# expect: len(zones) >= 2
seed: 1
until: 8h
offerings:
- {name: m2, allocatable: {cpu: '2', memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: spot}}
- {name: m8, allocatable: {cpu: '8', memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: spot}}
- {name: m16, allocatable: {cpu: '16', memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: spot}}
- {name: m32, allocatable: {cpu: '32', memory: 128Gi}, cost: 1.6, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}], labels: {karpenter.sh/capacity-type: spot}}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- {id: c, scheduler: stock, pods: {start: 20s, stop: 10s}, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m, memory: 600Mi}}}]}}}}]}
events:
- {at: 0s, cluster: c, create: {name: s0, replicas: 2, template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 60s, cluster: c, create: {name: s1, replicas: 2, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 120s, cluster: c, create: {name: s2, replicas: 2, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 180s, cluster: c, create: {name: s3, replicas: 2, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 240s, cluster: c, create: {name: s4, replicas: 2, template: {metadata: {labels: {app: s4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 300s, cluster: c, create: {name: s5, replicas: 2, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 360s, cluster: c, create: {name: s6, replicas: 2, template: {metadata: {labels: {app: s6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 420s, cluster: c, create: {name: s7, replicas: 2, template: {metadata: {labels: {app: s7}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 480s, cluster: c, create: {name: s8, replicas: 2, template: {metadata: {labels: {app: s8}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 540s, cluster: c, create: {name: s9, replicas: 2, template: {metadata: {labels: {app: s9}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 600s, cluster: c, create: {name: s10, replicas: 2, template: {metadata: {labels: {app: s10}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 660s, cluster: c, create: {name: s11, replicas: 2, template: {metadata: {labels: {app: s11}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 720s, cluster: c, create: {name: s12, replicas: 2, template: {metadata: {labels: {app: s12}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 780s, cluster: c, create: {name: s13, replicas: 2, template: {metadata: {labels: {app: s13}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
- {at: 840s, cluster: c, create: {name: s14, replicas: 2, template: {metadata: {labels: {app: s14}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}]}}}}
