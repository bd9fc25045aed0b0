# One node may be closed. That with a long Job gives way to one with a stream of builds, which is then replaced.
# expect: reclaims == 1
# expect: evictions == 0
until: 6h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
clusters: [{id: c}]
events:
- {at: 1h, offering: m4, template: t2}
- {at: 0s, cluster: c, create: {name: train, kind: Job, duration: 100h, template: {metadata: {labels: {app: train}}, spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 5m, cluster: c, create: {name: b0, kind: Job, duration: 50m, template: &build {metadata: {labels: {app: ci}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 25m, cluster: c, create: {name: b1, kind: Job, duration: 50m, template: *build}}
- {at: 45m, cluster: c, create: {name: b2, kind: Job, duration: 50m, template: *build}}
- {at: 65m, cluster: c, create: {name: b3, kind: Job, duration: 50m, template: *build}}
- {at: 85m, cluster: c, create: {name: b4, kind: Job, duration: 50m, template: *build}}
- {at: 105m, cluster: c, create: {name: b5, kind: Job, duration: 50m, template: *build}}
- {at: 125m, cluster: c, create: {name: b6, kind: Job, duration: 50m, template: *build}}
- {at: 145m, cluster: c, create: {name: b7, kind: Job, duration: 50m, template: *build}}
- {at: 165m, cluster: c, create: {name: b8, kind: Job, duration: 50m, template: *build}}
- {at: 185m, cluster: c, create: {name: b9, kind: Job, duration: 50m, template: *build}}
- {at: 205m, cluster: c, create: {name: b10, kind: Job, duration: 50m, template: *build}}
- {at: 225m, cluster: c, create: {name: b11, kind: Job, duration: 50m, template: *build}}
- {at: 245m, cluster: c, create: {name: b12, kind: Job, duration: 50m, template: *build}}
- {at: 265m, cluster: c, create: {name: b13, kind: Job, duration: 50m, template: *build}}
- {at: 285m, cluster: c, create: {name: b14, kind: Job, duration: 50m, template: *build}}
- {at: 305m, cluster: c, create: {name: b15, kind: Job, duration: 50m, template: *build}}
- {at: 325m, cluster: c, create: {name: b16, kind: Job, duration: 50m, template: *build}}
- {at: 345m, cluster: c, create: {name: b17, kind: Job, duration: 50m, template: *build}}
