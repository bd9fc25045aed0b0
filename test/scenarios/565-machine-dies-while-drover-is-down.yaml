# A machine dies while the manager is down, and the autoscaler then loses its state. The Node is still deleted, so that the pod runs again.
# expect: launches == 4
# expect: nodes == 3
# expect: emptyNodes == 0
# expect: pending == 0
until: 2h
offerings:
- {name: host, cost: 1, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 5}]}
nodes:
- {offering: host, launch: 90s, register: 3m}
clusters:
- {id: c, scheduler: stock}
events:
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 29m, cluster: c, fault: {kind: managerDown, for: 30m}}
- {at: 30m, cluster: c, fault: {kind: machinesDie, count: 1}}
- {at: 50m, fault: {kind: stateLost}}
