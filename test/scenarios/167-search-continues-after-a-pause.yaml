# Only a dear offering accepts the pod. The search reaches it after its first pause.
# expect: pending == 0
# expect: timeToBound.max >= 600
# expect: timeToBound.max <= 1200
# expect: nodes == 1
seed: 1
until: 1h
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
- {name: gpu-0, allocatable: {cpu: "96"}, cost: 30, labels: {accelerator: model-0}, domains: *zones}
nodes:
- {offering: "", launch: 40s, register: 20s, rejects: {app: web}}
- {offering: gpu-0, launch: 40s, register: 20s}
clusters: [{id: c}]
events:
- {at: 0s, cluster: c, create: {name: web, replicas: 1, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
