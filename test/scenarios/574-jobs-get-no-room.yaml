# A Job starts every six minutes. That is no growth for which nodes get room, as the last Job would keep a large node.
# expect: pending == 0
# expect: costTotal <= 14.5
until: 8h
seed: 1
offerings:
- {name: m2, allocatable: {cpu: 1900m, memory: 7360Mi, pods: '110'}, cost: 0.096, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m4, allocatable: {cpu: 3900m, memory: 14720Mi, pods: '110'}, cost: 0.192, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, allocatable: {cpu: 7900m, memory: 29440Mi, pods: '110'}, cost: 0.384, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, allocatable: {cpu: 15900m, memory: 58880Mi, pods: '110'}, cost: 0.768, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m32, allocatable: {cpu: 31900m, memory: 117760Mi, pods: '110'}, cost: 1.536, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m64, allocatable: {cpu: 63900m, memory: 235520Mi, pods: '110'}, cost: 3.072, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes:
- {offering: '', launch: 40s, register: 20s}
clusters:
- {id: c, scheduler: stock, pods: {start: 20s, stop: 10s}, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds}, spec: {selector: {matchLabels: {app: ds}}, template: {metadata: {labels: {app: ds}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 300Mi}}}]}}}}]}
events:
- {at: 0m, cluster: c, create: {name: j0, replicas: 1, template: {metadata: {labels: {app: j0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 6m, cluster: c, create: {name: j1, replicas: 2, template: {metadata: {labels: {app: j1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 12m, cluster: c, create: {name: j2, replicas: 2, template: {metadata: {labels: {app: j2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 18m, cluster: c, create: {name: j3, replicas: 1, template: {metadata: {labels: {app: j3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 24m, cluster: c, create: {name: j4, replicas: 1, template: {metadata: {labels: {app: j4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 30m, cluster: c, create: {name: j5, replicas: 3, template: {metadata: {labels: {app: j5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 36m, cluster: c, create: {name: j6, replicas: 2, template: {metadata: {labels: {app: j6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 42m, cluster: c, create: {name: j7, replicas: 3, template: {metadata: {labels: {app: j7}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 60m}}
- {at: 48m, cluster: c, create: {name: j8, replicas: 1, template: {metadata: {labels: {app: j8}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 54m, cluster: c, create: {name: j9, replicas: 3, template: {metadata: {labels: {app: j9}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 60m, cluster: c, create: {name: j10, replicas: 2, template: {metadata: {labels: {app: j10}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 66m, cluster: c, create: {name: j11, replicas: 2, template: {metadata: {labels: {app: j11}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 72m, cluster: c, create: {name: j12, replicas: 3, template: {metadata: {labels: {app: j12}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 78m, cluster: c, create: {name: j13, replicas: 2, template: {metadata: {labels: {app: j13}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 84m, cluster: c, create: {name: j14, replicas: 2, template: {metadata: {labels: {app: j14}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 90m, cluster: c, create: {name: j15, replicas: 2, template: {metadata: {labels: {app: j15}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 96m, cluster: c, create: {name: j16, replicas: 2, template: {metadata: {labels: {app: j16}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 102m, cluster: c, create: {name: j17, replicas: 1, template: {metadata: {labels: {app: j17}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 60m}}
- {at: 108m, cluster: c, create: {name: j18, replicas: 1, template: {metadata: {labels: {app: j18}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 60m}}
- {at: 114m, cluster: c, create: {name: j19, replicas: 3, template: {metadata: {labels: {app: j19}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 120m, cluster: c, create: {name: j20, replicas: 3, template: {metadata: {labels: {app: j20}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 126m, cluster: c, create: {name: j21, replicas: 2, template: {metadata: {labels: {app: j21}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 132m, cluster: c, create: {name: j22, replicas: 3, template: {metadata: {labels: {app: j22}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 138m, cluster: c, create: {name: j23, replicas: 2, template: {metadata: {labels: {app: j23}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 144m, cluster: c, create: {name: j24, replicas: 2, template: {metadata: {labels: {app: j24}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 30m}}
- {at: 150m, cluster: c, create: {name: j25, replicas: 2, template: {metadata: {labels: {app: j25}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 60m}}
- {at: 156m, cluster: c, create: {name: j26, replicas: 1, template: {metadata: {labels: {app: j26}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 162m, cluster: c, create: {name: j27, replicas: 1, template: {metadata: {labels: {app: j27}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 2048Mi}}}]}}, kind: Job, duration: 240m}}
- {at: 168m, cluster: c, create: {name: j28, replicas: 2, template: {metadata: {labels: {app: j28}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 2048Mi}}}]}}, kind: Job, duration: 15m}}
- {at: 174m, cluster: c, create: {name: j29, replicas: 2, template: {metadata: {labels: {app: j29}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}, kind: Job, duration: 60m}}
