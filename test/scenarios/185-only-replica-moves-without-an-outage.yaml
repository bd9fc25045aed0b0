# The only replica of a service must not be stopped before its successor runs, just to save 9 cents an hour.
# expect: outageSeconds == 0
# expect: evictions == 1
# expect: offerings.m6a-large == 1
# expect: nodes == 1
# expect: pending == 0
until: 2h
offerings:
- {name: m6a-large, allocatable: {cpu: 1930m, memory: 6903Mi}, cost: 0.0864, domains: [{name: a, stock: 9}]}
- {name: m6a-xlarge, allocatable: {cpu: 3920m, memory: 14162Mi}, cost: 0.1728, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {at: 0s, cluster: c, create: {name: login, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 0s, cluster: c, create: {name: batch, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 1h, cluster: c, delete: {name: batch}}
