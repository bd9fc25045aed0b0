# The report of a drain is on its way to the autoscaler, and an administrator tries to open the node for a pending pod. That is refused,
# as the autoscaler is going to terminate the machine.
# expect: nodesKilled == 0
# expect: reclaims == 1
# expect: pending == 0
until: 40m
offerings: [{name: m, cost: 1, allocatable: {cpu: '4'}, domains: [{name: a, stock: 9}]}]
clusters: [{id: c, pods: {stop: 10m}}]
events:
- {cluster: c, create: {name: batch, replicas: 3, template: {spec: &spec {containers: [{name: c, resources: {requests: {cpu: '3'}}}]}}}}
- {at: 5m, cluster: c, scale: {name: batch, replicas: 2}}
- {at: 14m, cluster: c, fault: {kind: messagesLate, delay: 20s, for: 5m}}
- {at: 15m15s, cluster: c, create: {name: db, template: {spec: *spec}}}
- {at: 15m15s, cluster: c, fault: {kind: nodesOpened, for: 1s}}
