# A database has a required affinity to a Job, which ends just after the database's node expires. Its successor would stay pending for ever.
# So the pod stays, and nothing is launched for it.
# expect: evictions == 0
# expect: pending == 0
# expect: launches == 2
until: 4h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 50}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 5m}}]
events:
- {cluster: c, create: {name: first, kind: Job, duration: 70m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 2m, cluster: c, create: {name: db, kind: StatefulSet, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}],
    affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: job}}}]}}}}}}
- {at: 60m, cluster: c, create: {name: second, kind: Job, duration: 63m, template: {metadata: {labels: {app: job}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3500m}}}]}}}}
