# A StatefulSet has one Ready pod, and its new pods are refused. The pod would not return, so nothing is launched for its expired node.
# expect: evictions == 0
# expect: launches == 1
until: 5h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 50}, {name: b, stock: 50}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: db, kind: StatefulSet, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 60m, cluster: c, fault: {kind: podsRefused}}
- {at: 61m, cluster: c, scale: {name: db, replicas: 2}}
