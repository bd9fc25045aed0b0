# The state is lost while only an empty cluster with the same ID reports. Then the autoscaler restarts.
# expect: nodesKilled == 0
# expect: excessEvictions == 0
until: 3h
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {at: 30m, cluster: c, fault: {kind: secondCluster, for: 2h}}
- {at: 40m, cluster: c, fault: {kind: linkDown, for: 1h}}
- {at: 45m, fault: {kind: stateLost}}
- {at: 50m, restart: autoscaler}
