# Each task gives up two minutes before its node is Ready, and the next one comes a minute after that. Soon a node stays, and the tasks run.
# expect: launches <= 4
# expect: podDays >= 0.002
until: 50m
offerings:
- {name: a100, cost: 32.77, allocatable: {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 20s, register: 220s}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0m, cluster: c, create: {name: t0, kind: Job, duration: 30s, template: &task {metadata: {labels: {app: train}}, spec: {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {at: 2m, cluster: c, delete: {name: t0}}
- {at: 5m, cluster: c, create: {name: t1, kind: Job, duration: 30s, template: *task}}
- {at: 7m, cluster: c, delete: {name: t1}}
- {at: 10m, cluster: c, create: {name: t2, kind: Job, duration: 30s, template: *task}}
- {at: 12m, cluster: c, delete: {name: t2}}
- {at: 15m, cluster: c, create: {name: t3, kind: Job, duration: 30s, template: *task}}
- {at: 17m, cluster: c, delete: {name: t3}}
- {at: 20m, cluster: c, create: {name: t4, kind: Job, duration: 30s, template: *task}}
- {at: 22m, cluster: c, delete: {name: t4}}
- {at: 25m, cluster: c, create: {name: t5, kind: Job, duration: 30s, template: *task}}
- {at: 27m, cluster: c, delete: {name: t5}}
- {at: 30m, cluster: c, create: {name: t6, kind: Job, duration: 30s, template: *task}}
- {at: 32m, cluster: c, delete: {name: t6}}
- {at: 35m, cluster: c, create: {name: t7, kind: Job, duration: 30s, template: *task}}
- {at: 37m, cluster: c, delete: {name: t7}}
- {at: 40m, cluster: c, create: {name: t8, kind: Job, duration: 30s, template: *task}}
- {at: 42m, cluster: c, delete: {name: t8}}
- {at: 45m, cluster: c, create: {name: t9, kind: Job, duration: 30s, template: *task}}
- {at: 47m, cluster: c, delete: {name: t9}}
