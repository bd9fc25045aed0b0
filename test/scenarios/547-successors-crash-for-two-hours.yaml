# New pods crash for two hours. Seven of eight pods stay Ready, and the node is replaced afterwards.
# expect: podDays >= 1.9
# expect: oldestNodeSeconds <= 18000
until: 6h
offerings:
- {name: m4, template: t1, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
clusters:
- id: c
  pods: {start: 20s, stop: 10s}
  objects: [{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}}]
events:
- {cluster: c, create: {name: web, replicas: 8, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: 200m}}}]}}}}
- {at: 50m, cluster: c, fault: {kind: podsCrash, for: 2h}}
- {at: 1h, offering: m4, template: t2}
