# When a training ends, exactly its nodes are reclaimed, and no other pod moves.
# expect: pending == 0
# expect: timeToBound.max <= 35
# expect: launches == 74
# expect: reclaims == 64
# expect: evictions == 0
# expect: offerings.gpu == 0
# expect: offerings.cpu == 10
seed: 1
until: 12m
offerings:
- {name: cpu, allocatable: {cpu: '16'}, cost: 1, domains: [{name: a, stock: 20}]}
- {name: gpu, allocatable: {cpu: '16'}, cost: 30, labels: {pool: gpu}, taints: [{key: gpu, effect: NoSchedule}], domains: [{name: a, stock: 100}]}
nodes: [{offering: '', launch: 10s, register: 20s}]
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: train, replicas: 64, template: {spec: {nodeSelector: {pool: gpu}, tolerations: [{key: gpu, operator: Exists}],
    containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 0s, cluster: c, create: {name: batch, replicas: 10, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 5m, cluster: c, delete: {name: train}}
