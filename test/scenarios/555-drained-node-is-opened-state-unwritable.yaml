# The termination of a drained node is delayed. An administrator opens the node for a pending pod, so it has to stay.
# expect: nodesKilled == 0
# expect: launches <= 4
# expect: pending == 0
until: 1h
offerings: [{name: m, cost: 1, allocatable: {cpu: '4'}, domains: [{name: a, stock: 9}]}]
clusters: [{id: c, pods: {stop: 10m}}]
events:
- {cluster: c, create: {name: batch, replicas: 3, template: {spec: &spec {containers: [{name: c, resources: {requests: {cpu: '3'}}}]}}}}
- {at: 5m, cluster: c, scale: {name: batch, replicas: 2}}
- {at: 14m, fault: {kind: stateUnwritable, for: 10m}}
- {at: 17m, cluster: c, create: {name: db, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: *spec}}}
- {at: 18m, cluster: c, fault: {kind: nodesOpened, for: 1s}}
