# The machine is paid for anyway, so only the first Job waits for a boot.
# expect: launches == 1
# expect: timeToBound.p50 <= 1
until: 8h
offerings:
- {name: reserved, cost: 55, prepaid: true, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: [{name: a, stock: 16}]}
nodes: [{offering: "", launch: 2m, register: 5m}]
clusters: [{id: c, scheduler: drover}]
events:
- {at: 0h, cluster: c, create: {name: j0, kind: Job, duration: 20m, template: &job {metadata: {labels: {app: train}}, spec: {containers: [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {at: 1h, cluster: c, create: {name: j1, kind: Job, duration: 20m, template: *job}}
- {at: 2h, cluster: c, create: {name: j2, kind: Job, duration: 20m, template: *job}}
- {at: 3h, cluster: c, create: {name: j3, kind: Job, duration: 20m, template: *job}}
- {at: 4h, cluster: c, create: {name: j4, kind: Job, duration: 20m, template: *job}}
- {at: 5h, cluster: c, create: {name: j5, kind: Job, duration: 20m, template: *job}}
