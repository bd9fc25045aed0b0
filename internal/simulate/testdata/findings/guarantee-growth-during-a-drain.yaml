# property: guarantee
# finding: WAITS
seed: 227
until: 35m
offerings:
- {allocatable: {cpu: 7920m, memory: 28800Mi, pods: "58"}, cost: 0.1536, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], instanceType: m8, labels: {capacity-type: spot}, name: spot-m8}
- {allocatable: {cpu: 7920m, memory: 14400Mi, pods: "58"}, cost: 0.136, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], instanceType: c8, labels: {capacity-type: spot}, name: spot-c8}
- {allocatable: {cpu: "16", memory: 64Gi, pods: "58"}, cost: 3.9, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], labels: {capacity-type: on-demand}, name: t4x4}
- {allocatable: {cpu: "16", memory: 64Gi, nvidia.com/gpu: "2", pods: "58"}, cost: 8, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], labels: {capacity-type: on-demand}, name: shared}
nodes:
- {launch: 30s, offering: "", register: 20s}
- {launch: 30s, offering: t4x4, register: 20s, usable: 10s}
- {launch: 30s, offering: shared, register: 20s, usable: 10s}
clusters:
- {id: c, pods: {start: 20s}, scheduler: stock}
events:
- {at: 0s, cluster: c, create: {name: s1, template: {metadata: {labels: {app: s1, team: green}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
- {at: 180s, cluster: c, create: {name: s2, replicas: 3, template: {metadata: {labels: {app: s2, team: blue}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: s2}}, maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}, {labelSelector: {matchLabels: {app: s2}}, maxSkew: 1, topologyKey: capacity-type, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 564s, cluster: c, scale: {name: s2, replicas: 6}}
- {at: 240s, cluster: c, create: {name: s5, replicas: 4, template: {metadata: {labels: {app: s5, team: green}}, spec: {containers: [{name: c, resources: {limits: {nvidia.com/gpu: "1"}, requests: {cpu: "1", memory: 2Gi, nvidia.com/gpu: "1"}}}]}}}}
- {at: 494s, cluster: c, scale: {name: s5, replicas: 5}}
- {at: 360s, cluster: c, create: {name: s7, template: {metadata: {labels: {app: s7, team: red}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s8, replicas: 2, template: {metadata: {labels: {app: s8, team: green}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: s8}}, maxSkew: 1, topologyKey: node.kubernetes.io/instance-type, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 90s, cluster: c, create: {name: s10, template: {metadata: {labels: {app: s10, team: blue}}, spec: {containers: [{name: c, resources: {limits: {nvidia.com/gpu: "1"}, requests: {cpu: "1", memory: 2Gi, nvidia.com/gpu: "1"}}}], topologySpreadConstraints: [{labelSelector: {matchLabels: {app: s10}}, maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 142s, cluster: c, scale: {name: s10, replicas: 15}}
- {at: 358s, cluster: c, scale: {name: s10}}
- {at: 0s, cluster: c, create: {name: pin, template: {metadata: {labels: {app: pin}}, spec: {containers: [{name: c}], nodeSelector: {node.kubernetes.io/instance-type: t4x4}}}}}
- {at: 300s, cluster: c, delete: {name: pin}}
