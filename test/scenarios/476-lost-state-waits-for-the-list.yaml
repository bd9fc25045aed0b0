# The state is lost while the provider does not answer. Without its list, the running pods would get a second set of nodes.
# expect: launches == 3
# expect: pending == 0
until: 2h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 30m, fault: {kind: providerSilent, for: 20m}}
- {at: 31m, fault: {kind: stateLost}}
