# Pods that need only CPU get a cheaper type with an accelerator, in a cluster without its device plugin. No pod requests the device, so the
# nodes count as Ready without it, and the empty ones go after the usual delay.
# expect: pending == 0
# expect: nodes == 1
seed: 1
until: 20m
offerings:
- {name: general, allocatable: {cpu: "16", memory: 32Gi}, cost: 0.3, stockUnknown: true, domains: [{name: a}]}
- {name: inference, allocatable: {cpu: "16", memory: 32Gi, aws.amazon.com/neuron: "2"}, cost: 0.2, stockUnknown: true, domains: [{name: a}]}
nodes:
- {offering: "", launch: 10s, register: 40s}
- {offering: inference, launch: 10s, register: 40s, usable: 100h}
clusters: [{id: c}]
events:
- {cluster: c, create: {name: api, replicas: 30, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}}}
- {at: 8m, cluster: c, scale: {name: api, replicas: 1}}
