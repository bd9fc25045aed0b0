# No node accepts the pod. The search pauses after a few rounds, although pools are left, and has launched no GPU machine by then.
# expect: pending == 1
# expect: launches <= 40
# expect: costTotal <= 1
# expect: nodes <= 1
seed: 1
until: 15m
offerings:
- {name: cpu-0, allocatable: {cpu: "4"}, cost: 0.160, domains: &zones [{name: a, stock: 50}, {name: b, stock: 50}, {name: c, stock: 50}]}
- {name: cpu-1, allocatable: {cpu: "8"}, cost: 0.322, domains: *zones}
- {name: cpu-2, allocatable: {cpu: "16"}, cost: 0.646, domains: *zones}
- {name: cpu-3, allocatable: {cpu: "4"}, cost: 0.162, domains: *zones}
- {name: cpu-4, allocatable: {cpu: "8"}, cost: 0.326, domains: *zones}
- {name: cpu-5, allocatable: {cpu: "16"}, cost: 0.656, domains: *zones}
- {name: cpu-6, allocatable: {cpu: "4"}, cost: 0.165, domains: *zones}
- {name: cpu-7, allocatable: {cpu: "8"}, cost: 0.331, domains: *zones}
- {name: cpu-8, allocatable: {cpu: "16"}, cost: 0.666, domains: *zones}
- {name: cpu-9, allocatable: {cpu: "4"}, cost: 0.167, domains: *zones}
- {name: cpu-10, allocatable: {cpu: "8"}, cost: 0.336, domains: *zones}
- {name: cpu-11, allocatable: {cpu: "16"}, cost: 0.675, domains: *zones}
- {name: cpu-12, allocatable: {cpu: "4"}, cost: 0.170, domains: *zones}
- {name: cpu-13, allocatable: {cpu: "8"}, cost: 0.341, domains: *zones}
- {name: cpu-14, allocatable: {cpu: "16"}, cost: 0.685, domains: *zones}
- {name: cpu-15, allocatable: {cpu: "4"}, cost: 0.172, domains: *zones}
- {name: cpu-16, allocatable: {cpu: "8"}, cost: 0.346, domains: *zones}
- {name: cpu-17, allocatable: {cpu: "16"}, cost: 0.694, domains: *zones}
- {name: gpu-0, allocatable: {cpu: "96"}, cost: 30, labels: {accelerator: model-0}, domains: *zones}
- {name: gpu-1, allocatable: {cpu: "96"}, cost: 31, labels: {accelerator: model-1}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 20s, rejects: {app: web}}
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
