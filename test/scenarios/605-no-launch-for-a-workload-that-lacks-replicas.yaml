# A service is scaled up, but its new pods are refused. The manager would refuse to drain its large node, so no smaller one is launched.
# expect: launches == 1
# expect: evictions == 0
until: 6h
offerings:
- {name: m4, cost: 0.192, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 200}]}
- {name: m16, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
clusters: [{id: c, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: big, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 5m, cluster: c, create: {name: api, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: 300m}}}]}}}}
- {at: 10m, cluster: c, fault: {kind: podsRefused}}
- {at: 11m, cluster: c, scale: {name: api, replicas: 5}}
- {at: 12m, cluster: c, delete: {name: big}}
