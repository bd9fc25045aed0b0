# A Job outlasts the time for which its node may be closed. A restart of the autoscaler does not extend that time.
# expect: pending == 0
# expect: launches == 1
until: 26h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: train, kind: Job, duration: 100h, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, offering: m4, template: t2}
- {at: 6h, restart: autoscaler}
- {at: 25h10m, cluster: c, create: {name: web, template: *pod}}
