# A node with 24 pods of a hard spread by host name expires. If all new nodes were launched at once, each pod would need its own.
# expect: pending == 0
# expect: evictions <= 25
# expect: nodes <= 7
# expect: oldestNodeSeconds <= 1800
until: 90m
policy: {replacement: {expireAfter: 1h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 60s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 24, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: 250m}}}],
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule,
        labelSelector: {matchLabels: {app: web}}}]}}}}
