# Zone a has the lowest prices, but no machine of any of its 24 instance types. To try each of them takes four minutes.
# After refusals in eight pools, which take 80 seconds, the pods get a node in zone b.
# expect: pending == 0
# expect: zones.b == 1
# expect: timeToBound.max <= 150
# expect: failedLaunches <= 30
seed: 1
until: 30m
offerings:
- {name: m5-a, cost: 0.150, allocatable: &size {cpu: "8", memory: 32Gi}, stockUnknown: true, domains: &soldOut [{name: a, hiddenStock: 0}]}
- {name: m5a-a, cost: 0.152, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m5d-a, cost: 0.154, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m5n-a, cost: 0.156, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m6a-a, cost: 0.158, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m6i-a, cost: 0.160, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m6id-a, cost: 0.162, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m6in-a, cost: 0.164, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m7a-a, cost: 0.166, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m7i-a, cost: 0.168, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r5-a, cost: 0.170, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r5a-a, cost: 0.172, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r5d-a, cost: 0.174, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r5n-a, cost: 0.176, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r6a-a, cost: 0.178, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r6i-a, cost: 0.180, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r6id-a, cost: 0.182, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r6in-a, cost: 0.184, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r7a-a, cost: 0.186, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: r7i-a, cost: 0.188, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: i3-a, cost: 0.190, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: i3en-a, cost: 0.192, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: i4i-a, cost: 0.194, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: i7i-a, cost: 0.196, allocatable: *size, stockUnknown: true, domains: *soldOut}
- {name: m5-b, cost: 0.210, allocatable: *size, stockUnknown: true, domains: [{name: b, hiddenStock: 100}]}
nodes: [{offering: "", launch: 10s, register: 40s}]
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 4, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
