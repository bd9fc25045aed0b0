# The node of an only replica gets a new template. The pod is evicted when its replacement pod is Ready.
# expect: reclaims == 1
# expect: outageSeconds == 0
until: 2h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
clusters: [{id: c, pods: {start: 2m, stop: 10s}}]
events:
- {at: 0s, cluster: c, create: {name: web, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 1h, offering: m4, template: t2}
