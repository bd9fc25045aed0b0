# A closed node opens neither for the spread of the builds that hold it, nor for that of a pod that is too large.
# expect: oldestNodeSeconds <= 7200
# expect: evictions == 0
until: 3h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
clusters: [{id: c}]
events:
- {at: 1h, offering: m4, template: t2}
- {at: 0s, cluster: c, create: {name: huge, template: {metadata: {labels: {app: huge}}, spec: {containers: [{name: c, resources: {requests: {cpu: "64"}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: huge}}}]}}}}
- {at: 5m, cluster: c, create: {name: b0, kind: Job, duration: 50m, template: &build {metadata: {labels: {app: ci}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}], topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: ci}}}]}}}}
- {at: 25m, cluster: c, create: {name: b1, kind: Job, duration: 50m, template: *build}}
- {at: 45m, cluster: c, create: {name: b2, kind: Job, duration: 50m, template: *build}}
- {at: 65m, cluster: c, create: {name: b3, kind: Job, duration: 50m, template: *build}}
- {at: 85m, cluster: c, create: {name: b4, kind: Job, duration: 50m, template: *build}}
- {at: 105m, cluster: c, create: {name: b5, kind: Job, duration: 50m, template: *build}}
- {at: 125m, cluster: c, create: {name: b6, kind: Job, duration: 50m, template: *build}}
- {at: 145m, cluster: c, create: {name: b7, kind: Job, duration: 50m, template: *build}}
- {at: 165m, cluster: c, create: {name: b8, kind: Job, duration: 50m, template: *build}}
