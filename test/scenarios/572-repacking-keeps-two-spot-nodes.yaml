# Six replicas run on six spot nodes. With Drover's scheduler the nodes of a merge are packed once more, and still stay two.
# expect: pending == 0
# expect: nodes == 2
# expect: len(zones) == 2
until: 72h
seed: 1
offerings:
- {name: m2, allocatable: {cpu: 1900m, memory: 7360Mi, pods: '110'}, cost: 0.096, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m4, allocatable: {cpu: 3900m, memory: 14720Mi, pods: '110'}, cost: 0.192, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m8, allocatable: {cpu: 7900m, memory: 29440Mi, pods: '110'}, cost: 0.384, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, allocatable: {cpu: 15900m, memory: 58880Mi, pods: '110'}, cost: 0.768, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m32, allocatable: {cpu: 31900m, memory: 117760Mi, pods: '110'}, cost: 1.536, labels: {karpenter.sh/capacity-type: on-demand, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: ms2, allocatable: {cpu: 1900m, memory: 7360Mi, pods: '110'}, cost: 0.0336, labels: {karpenter.sh/capacity-type: spot, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: ms4, allocatable: {cpu: 3900m, memory: 14720Mi, pods: '110'}, cost: 0.0672, labels: {karpenter.sh/capacity-type: spot, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: ms8, allocatable: {cpu: 7900m, memory: 29440Mi, pods: '110'}, cost: 0.1344, labels: {karpenter.sh/capacity-type: spot, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: ms16, allocatable: {cpu: 15900m, memory: 58880Mi, pods: '110'}, cost: 0.2688, labels: {karpenter.sh/capacity-type: spot, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: ms32, allocatable: {cpu: 31900m, memory: 117760Mi, pods: '110'}, cost: 0.5376, labels: {karpenter.sh/capacity-type: spot, pool: m}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes:
- {offering: '', launch: 40s, register: 20s}
clusters:
- {id: c, scheduler: drover, pods: {start: 20s, stop: 10s}, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds}, spec: {selector: {matchLabels: {app: ds}}, template: {metadata: {labels: {app: ds}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m, memory: 300Mi}}}]}}}}]}
events:
- {at: 0m, cluster: c, create: {name: a, replicas: 1, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2048Mi}}}]}}}}
- {at: 40m, cluster: c, scale: {name: a, replicas: 2}}
- {at: 60m, cluster: c, scale: {name: a, replicas: 3}}
- {at: 80m, cluster: c, scale: {name: a, replicas: 4}}
- {at: 100m, cluster: c, scale: {name: a, replicas: 5}}
- {at: 120m, cluster: c, scale: {name: a, replicas: 6}}
