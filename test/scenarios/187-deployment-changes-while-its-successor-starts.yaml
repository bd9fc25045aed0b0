# The node of an only replica expires, and the successor takes five minutes to start. Meanwhile the Deployment is rolled out, scaled to 0 or
# deleted. There is no outage, and no pod is left behind to keep the old node.
# expect: outageSeconds == 0
# expect: pending == 0
# expect: clusters.rolled.nodes == 1
# expect: clusters.rolled.evictions == 1
# expect: clusters.scaled.nodes == 0
# expect: clusters.scaled.evictions == 0
# expect: clusters.deleted.nodes == 0
seed: 1
until: 100m
policy: {replacement: {expireAfter: 1h}}
offerings:
- {name: cpu-4, allocatable: {cpu: "4"}, cost: 0.2, domains: [{name: a, stock: 20}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: rolled, pods: &slow {start: 5m}}, {id: scaled, pods: *slow}, {id: deleted, pods: *slow}]
events:
- {at: 0s, cluster: rolled, create: &login {name: login, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: scaled, create: *login}
- {at: 0s, cluster: deleted, create: *login}
- {at: 64m, cluster: rolled, rollout: {name: login}}
- {at: 64m, cluster: scaled, scale: {name: login, replicas: 0}}
- {at: 64m, cluster: deleted, delete: {name: login}}
