# Spot nodes reject pods that have a hard spread over zones, so each zone needs trials. A launch takes only 20 s.
# expect: pending == 0
# expect: timeToBound.max <= 60
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 2h
offerings:
- {name: spot-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.15, labels: {type: spot}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.31, labels: {type: spot}, domains: *zones}
- {name: fixed-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.22, labels: {type: fixed}, domains: *zones}
- {name: fixed-8, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, labels: {type: fixed}, domains: *zones}
- {name: fixed-64, allocatable: {cpu: "64", memory: 256Gi}, cost: 3.5, labels: {type: fixed}, domains: *zones}
nodes:
- {offering: "", launch: 15s, register: 5s}
- {offering: spot-8, launch: 15s, register: 5s, rejects: {app: web}}
- {offering: spot-16, launch: 15s, register: 5s, rejects: {app: web}}
clusters: [{id: east}]
events:
- {at: 0s, cluster: east, create: {name: web, replicas: 12, template: {metadata: {labels: {app: web}},
    spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],
      containers: [{name: main, resources: {requests: {cpu: "2"}}}]}}}}
