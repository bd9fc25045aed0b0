# The small offering has a soft taint, which would cancel the steering. The pods stay, and nothing is launched.
# expect: pending == 0
# expect: len(zones) == 3
# expect: launches == 3
# expect: excessEvictions == 0
seed: 1
until: 12h
offerings:
- {name: m-2, allocatable: {cpu: 1900m, memory: 7200Mi, pods: "110"}, cost: 0.096, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], taints: [{key: spot, effect: PreferNoSchedule}]}
- {name: m-16, allocatable: {cpu: 15900m, memory: 57600Mi, pods: "110"}, cost: 0.768, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- {id: p, pods: {start: 20s, stop: 10s}}
events:
- {at: 0s, cluster: p, create: {name: j, replicas: 3, template: {metadata: {labels: {app: j}}, spec: {containers: [{name: c, resources: {requests: {cpu: 12000m, memory: 24000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: j}}}]}}, kind: Job, duration: 1h}}
- {at: 10m, cluster: p, create: {name: keep, replicas: 1, template: {metadata: {labels: {app: keep}}, spec: {containers: [{name: c, resources: {requests: {cpu: 2000m, memory: 4000Mi}}}], nodeSelector: {topology.kubernetes.io/zone: a}}}, kind: Job, duration: 100h}}
- {at: 5m, cluster: p, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 3, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}}}}
