# A CronJob runs for three minutes in every five; after a few rounds its node must be kept.
# expect: launches <= 4
# expect: timeToBound.p50 == 0
until: 1h
offerings:
- {name: m6a-xlarge, allocatable: {cpu: 3920m, memory: 14162Mi}, cost: 0.1728, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0s, cluster: c, create: {name: cron, replicas: 1, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 3m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 5m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 8m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 10m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 13m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 15m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 18m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 20m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 23m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 25m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 28m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 30m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 33m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 35m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 38m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 40m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 43m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 45m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 48m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 50m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 53m, cluster: c, scale: {name: cron, replicas: 0}}
- {at: 55m, cluster: c, scale: {name: cron, replicas: 1}}
- {at: 58m, cluster: c, scale: {name: cron, replicas: 0}}
