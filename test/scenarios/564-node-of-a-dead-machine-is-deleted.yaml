# A machine dies in a cluster without a cloud controller. The manager deletes its Node, and the StatefulSet's pod runs again within three
# minutes. The replacement is launched once, although no pod is pending until Kubernetes has deleted the old ones.
# expect: launches == 2
# expect: nodes == 1
# expect: emptyNodes == 0
# expect: pending == 0
# expect: podDays >= 0.0398
until: 1h
policy: {consolidationDelay: 10s, collapseHold: 10s}
offerings:
- {name: host, cost: 1, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 3}]}
nodes:
- {offering: host, launch: 10s, register: 20s}
clusters:
- {id: c, scheduler: drover}
events:
- {at: 0s, cluster: c, create: {name: db, kind: StatefulSet, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 30m, cluster: c, fault: {kind: machinesDie, count: 1}}
