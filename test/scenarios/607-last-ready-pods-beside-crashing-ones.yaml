# Two workloads have one Ready pod each, and their new pods crash. The nodes of the Ready pods expire. A drain would wait in vain for a
# second Ready pod, so nothing is launched for them.
# expect: evictions == 0
# expect: launches == 4
until: 5h
policy: {replacement: {expireAfter: 3h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 50}, {name: b, stock: 50}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: db, kind: StatefulSet, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {cluster: c, create: {name: web, template: *pod}}
- {at: 149m, cluster: c, fault: {kind: podsCrash}}
- {at: 150m, cluster: c, scale: {name: db, replicas: 2}}
- {at: 150m, cluster: c, rollout: {name: web}}
