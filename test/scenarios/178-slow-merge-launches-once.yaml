# A budget and pods that start slowly make a merge last longer than a drain may. The pods that are left move to the same new node.
# One old node stays as the second node of the service.
# expect: launches == 21
# expect: evictions == 19
# expect: nodes == 2
until: 4h
offerings:
- {name: cpu-2, allocatable: {cpu: "2", memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 99}]}
- {name: cpu-32, allocatable: {cpu: "32", memory: 128Gi}, cost: 1.2, domains: [{name: a, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters:
- id: c
  scheduler: drover
  pods: {start: 3m, stop: 30s}
  objects:
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}}
events:
- {at: 0s, cluster: c, create: {name: web, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1100m"}}}]}}}}
- {at: 15s, cluster: c, scale: {name: web, replicas: 2}}
- {at: 30s, cluster: c, scale: {name: web, replicas: 3}}
- {at: 45s, cluster: c, scale: {name: web, replicas: 4}}
- {at: 60s, cluster: c, scale: {name: web, replicas: 5}}
- {at: 75s, cluster: c, scale: {name: web, replicas: 6}}
- {at: 90s, cluster: c, scale: {name: web, replicas: 7}}
- {at: 105s, cluster: c, scale: {name: web, replicas: 8}}
- {at: 120s, cluster: c, scale: {name: web, replicas: 9}}
- {at: 135s, cluster: c, scale: {name: web, replicas: 10}}
- {at: 150s, cluster: c, scale: {name: web, replicas: 11}}
- {at: 165s, cluster: c, scale: {name: web, replicas: 12}}
- {at: 180s, cluster: c, scale: {name: web, replicas: 13}}
- {at: 195s, cluster: c, scale: {name: web, replicas: 14}}
- {at: 210s, cluster: c, scale: {name: web, replicas: 15}}
- {at: 225s, cluster: c, scale: {name: web, replicas: 16}}
- {at: 240s, cluster: c, scale: {name: web, replicas: 17}}
- {at: 255s, cluster: c, scale: {name: web, replicas: 18}}
- {at: 270s, cluster: c, scale: {name: web, replicas: 19}}
- {at: 285s, cluster: c, scale: {name: web, replicas: 20}}
