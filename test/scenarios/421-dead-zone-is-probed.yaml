# Pods need a zone that is down for half an hour. One launch at a time tries it, until it works.
# expect: pending == 0
# expect: nodesKilled == 0
# expect: launches <= 7
# expect: nodes == 3
until: 90m
offerings:
- {name: m8, cost: 0.4, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c}]
events:
- {at: 0s, fault: {kind: zoneDown, zone: a, for: 30m}}
- {at: 0s, cluster: c, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}], nodeSelector: {topology.kubernetes.io/zone: a}}}}}
