# A build starts just after the last one on a closed node has ended, while a node for its other pod is launched. The old node goes.
# expect: pending == 0
# expect: oldestNodeSeconds <= 3600
# expect: evictionsOfJobs == 0
# expect: outageSeconds == 0
until: 2h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: first, kind: Job, duration: 1h, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, template: *pod}}
- {at: 30m, offering: m4, template: t2}
- {at: 61m20s, cluster: c, create: {name: second, kind: Job, duration: 5h, template: *pod}}
