# Only nodes in zone c accept the pods, for a reason that Drover does not know, and kube-scheduler cannot be asked. A launch takes 50 s.
# Where pods run, their pool is known to be good, so the 40 pods need no other trials.
# expect: pending == 0
# expect: timeToBound.max <= 150
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
# expect: clusters.many.launches <= 9
# expect: evictions == 0
seed: 1
until: 2h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.31, labels: {type: spot}, domains: *zones}
- {name: fixed-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.22, labels: {type: fixed}, domains: *zones}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: *zones}
- {name: fixed-64, allocatable: {cpu: "64", memory: 256Gi}, cost: 3.5, labels: {type: fixed}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 10s}
- {offering: "", domain: a, launch: 40s, register: 10s, rejects: {app: web}}
- {offering: "", domain: b, launch: 40s, register: 10s, rejects: {app: web}}
clusters: [{id: one}, {id: many}]
events:
- {at: 0s, cluster: one, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 0s, cluster: many, create: {name: web, replicas: 40, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
