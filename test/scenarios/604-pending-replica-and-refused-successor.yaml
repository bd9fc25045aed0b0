# A service has a pending replica, and new pods are refused. At the expiry, that replica takes the place of the first evicted pod. The second
# gets no successor, so the service loses no further pod, also if the manager restarts.
# expect: evictions == 2
# expect: launches <= 6
until: 12h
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
- {at: 5h, cluster: c, fault: {kind: podsRefused}}
- {at: 8h, cluster: c, fault: {kind: managerDown, for: 1m}}
