# An ordered StatefulSet has five replicas for three zones. Its pending pod would take the zone of an evicted one, and the set could then
# create no pod any more. So the expired nodes stay, and nothing is launched for them.
# expect: evictions == 0
# expect: launches == 3
until: 9h
policy: {replacement: {expireAfter: 6h}}
offerings:
- {name: m4, template: old, cost: 0.192, allocatable: {cpu: "4", memory: 16Gi}, domains: &zones [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, template: old, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: stock, pods: {start: 20s, stop: 10s}}]
events:
- {cluster: c, create: {name: peak, replicas: 6, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "7"}}}]}}}}
- {cluster: c, create: {name: dns, kind: StatefulSet, replicas: 5, template: {metadata: {labels: {app: dns}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m}}}],
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: dns}}}]}}}}}}
- {at: 60m, cluster: c, delete: {name: peak}}
