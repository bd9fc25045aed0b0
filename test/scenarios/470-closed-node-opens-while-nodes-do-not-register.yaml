# A closed node has room, and new machines get no Node.
# expect: pending == 0
# expect: timeToBound.max <= 630
until: 3h
offerings:
- {name: old, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 1}]}
- {name: broken, cost: 0.3, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}, {offering: broken, launch: 40s, register: 100h}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: train, kind: Job, duration: 100h, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, offering: old, template: t2}
- {at: 2h, cluster: c, create: {name: web, replicas: 2, template: *pod}}
