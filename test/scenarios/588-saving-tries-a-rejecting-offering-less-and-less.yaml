# A filter that Drover does not know rejects a service on the cheap offering, so its pods get the dear one. Each attempt to save launches a
# cheap node and evicts a pod, which returns to the dear node. So the pauses between the attempts grow.
# expect: evictions <= 3
# expect: pending == 0
# expect: excessEvictions == 0
seed: 1
until: 3h
offerings:
- {name: m4, allocatable: {cpu: 3920m, memory: 14Gi}, cost: 0.192, domains: [{name: a, stock: 99}]}
- {name: m16, allocatable: {cpu: 15920m, memory: 56Gi}, cost: 0.768, domains: [{name: a, stock: 99}]}
nodes: [{offering: "", launch: 30s, register: 20s}, {offering: m4, launch: 30s, register: 20s, rejects: {app: web}}]
clusters: [{id: c, scheduler: stock, pods: {start: 20s, stop: 10s}}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}}, spec: {
    containers: [{name: c, resources: {requests: {cpu: "1", memory: 2Gi}}}]}}}}
