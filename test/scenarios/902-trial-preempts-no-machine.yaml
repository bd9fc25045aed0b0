# The only free offering rejects the pods. Nothing shows that the other one would take them, so no pod of another cluster is evicted to find out.
# expect: evictions == 0
# expect: clusters.research.pending == 0
# expect: clusters.prod.pending == 8
until: 2h
policy: {preemption: true}
offerings:
- {name: a100, cost: 32.77, allocatable: &node {cpu: "96", memory: 1Ti, nvidia.com/gpu: "8"}, domains: [{name: a, stock: 16}]}
- {name: h100, cost: 55.04, allocatable: *node, domains: [{name: a, stock: 16}]}
nodes: [{offering: "", launch: 20s, register: 100s}, {offering: h100, launch: 20s, register: 100s, rejects: {app: serve}}]
clusters: [{id: prod, pods: {bind: 200ms}}, {id: research, scheduler: drover}]
events:
- {cluster: research, create: {name: train, kind: Job, duration: 10h, replicas: 16,
    template: {spec: {containers: &gpus [{name: main, resources: {limits: {cpu: "8", nvidia.com/gpu: "8"}}}]}}}}
- {at: 1h, cluster: prod, create: {name: serve, replicas: 8, template: {metadata: {labels: {app: serve}}, spec: {priority: 1000, containers: *gpus}}}}
