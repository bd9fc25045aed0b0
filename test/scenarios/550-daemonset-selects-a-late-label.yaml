# A DaemonSet selects a label that an agent adds after the start. Its pod finds no room, so the node is replaced by a larger one, for good.
# expect: pending == 0
# expect: costPerHour <= 0.2
# expect: launches == 2
seed: 1
until: 6h
offerings:
- {name: m2, allocatable: {cpu: '2', memory: 8Gi}, cost: 0.1, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m4, allocatable: {cpu: '4', memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
- {name: m8, allocatable: {cpu: '8', memory: 32Gi}, cost: 0.4, domains: [{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}
nodes:
- {offering: '', launch: 30s, register: 20s, usable: 30s, labels: {ready: 'yes'}}
clusters:
- {id: c, scheduler: stock, pods: {start: 20s, stop: 10s}, objects: [{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: late}, spec: {selector: {matchLabels: {app: late}}, template: {metadata: {labels: {app: late}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], nodeSelector: {ready: 'yes'}}}}}]}
events:
- {at: 0s, cluster: c, create: {name: a, replicas: 1, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1700m, memory: 3400Mi}}}]}}}}
