# All nodes expire together. Replicas that share a node, replicas on several nodes, an only replica and a StatefulSet all keep a Ready pod,
# although none has a PodDisruptionBudget.
# expect: outageSeconds == 0
# expect: evictions >= 18
# expect: pending == 0
# expect: nodes == 6
seed: 1
until: 110m
policy: {replacement: {expireAfter: 1h, maxNodes: 3}}
offerings:
- {name: cpu-4, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 20}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: drover, scheduler: drover, pods: {start: 40s, stop: 30s}}, {id: stock, pods: {start: 40s, stop: 30s}}]
events:
- {at: 0s, cluster: drover, create: {name: wide, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: drover, create: {name: duo, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 0s, cluster: drover, create: {name: solo, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 0s, cluster: drover, create: {name: db, kind: StatefulSet, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 0s, cluster: stock, create: {name: wide, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: stock, create: {name: duo, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 0s, cluster: stock, create: {name: solo, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 0s, cluster: stock, create: {name: db, kind: StatefulSet, replicas: 2, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
