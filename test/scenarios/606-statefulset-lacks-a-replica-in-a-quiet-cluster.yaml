# A StatefulSet has three replicas for two zones, and nothing else happens until its nodes expire. They stay, and nothing is launched for them.
# expect: evictions == 0
# expect: launches == 2
until: 4h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 50}, {name: b, stock: 50}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: zk, kind: StatefulSet, replicas: 3, template: {metadata: {labels: {app: zk}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: zk}}}]}}}}}}
