# A service has four replicas for three zones, so one is always pending. When its large nodes expire, the other three move one at a time.
# expect: offerings.m16 == 0
# expect: evictions == 3
# expect: outageSeconds == 0
# expect: excessEvictions == 0
until: 9h
policy: {replacement: {expireAfter: 6h}}
offerings:
- {name: m4, template: old, cost: 0.192, allocatable: {cpu: "4", memory: 16Gi}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: peak, replicas: 6, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {cluster: c, create: {name: dns, replicas: 4, template: {metadata: {labels: {app: dns}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: dns}}}]}}}}}}
- {at: 60m, cluster: c, delete: {name: peak}}
