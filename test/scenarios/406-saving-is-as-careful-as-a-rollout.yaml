# Another offering becomes cheaper. The service keeps 75% of its pods Ready, as in its own rollout.
# expect: excessEvictions == 0
# expect: costPerHour <= 3.01
until: 12h
offerings:
- {name: old, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.4, domains: [{name: zone-a, stock: 100}]}
- {name: new, allocatable: {cpu: "8", memory: 32Gi}, cost: 0.5, domains: [{name: zone-a, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: a, pods: {start: 90s, stop: 5s}}]
events:
- {cluster: a, create: {name: web, replicas: 40, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 2h, offering: new, cost: 0.3}
