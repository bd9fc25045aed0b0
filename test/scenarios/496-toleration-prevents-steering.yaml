# Pods with a preferred anti-affinity by zone tolerate all taints. They stay, and nothing is launched.
# expect: pending == 0
# expect: evictions == 0
# expect: launches == 3
# expect: excessEvictions == 0
seed: 1
until: 12h
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: "110"}, cost: 0.096, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m-16, allocatable: {cpu: 15900m, memory: 57600Mi, pods: "110"}, cost: 0.768, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: p, pods: {start: 20s, stop: 10s}}
events:
- {at: 0s, cluster: p, create: {name: j, replicas: 3, template: {metadata: {labels: {app: j}}, spec: {containers: [{name: c, resources: {requests: {cpu: 12000m, memory: 24000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: j}}}]}}, kind: Job, duration: 1h}}
- {at: 5m, cluster: p, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}}]}}, tolerations: [{operator: Exists}]}}}}
