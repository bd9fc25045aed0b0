# Two nodes have room for the last pods, but one has to wait for the spread over zones, and the other for the spread over hosts. Only a
# further node lets them start.
# expect: pending == 0
# expect: timeToBound.max <= 150
seed: 1774
until: 35m
offerings:
- {allocatable: {cpu: 15920m, memory: 28800Mi, pods: "58"}, cost: 0.68,
    domains: [{name: a, stock: 200}, {name: b, stock: 200}], instanceType: c16, labels: {capacity-type: on-demand}, name: c16}
- {allocatable: {cpu: 7920m, memory: 57600Mi, pods: "58"}, cost: 0.504,
    domains: [{name: a, stock: 200}, {name: b, stock: 200}], instanceType: r8, labels: {capacity-type: on-demand, pool: dedicated}, name: dedicated, taints: [{effect: NoSchedule, key: dedicated}]}
nodes:
- {launch: 30s, offering: "", register: 20s}
clusters:
- {id: c, scheduler: drover}
events:
- {at: 0s, cluster: c, create: {name: s1,
    template: {metadata: {labels: {app: s1, team: green}},
    spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: NotIn, values: [b]}]}]}}},
    containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s2,
    template: {metadata: {labels: {app: s2, team: red}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "3", memory: 2Gi}}}],
    tolerations: [{operator: Exists}]}}}}
- {at: 0s, cluster: c, create: {name: s4, replicas: 7,
    template: {metadata: {labels: {app: s4, team: blue}},
    spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}],
    tolerations: [{operator: Exists}],
    topologySpreadConstraints: [{labelSelector: {matchLabels: {app: s4}}, maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}, {labelSelector: {matchLabels: {app: s4}}, maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule}]}}}}
