# No node takes the pods of ten applications, for a cause that Drover does not know. Their launches slow down. Another pod gets its node at once.
# expect: pending == 10
# expect: launches <= 100
until: 24h
offerings:
- {name: m2, cost: 0.1, allocatable: {cpu: '2', memory: 8Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m4, cost: 0.2, allocatable: {cpu: '4', memory: 16Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m8, cost: 0.4, allocatable: {cpu: '8', memory: 32Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m16, cost: 0.8, allocatable: {cpu: '16', memory: 64Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: m32, cost: 1.6, allocatable: {cpu: '32', memory: 128Gi}, domains: [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
nodes: [{offering: '', launch: 30s, register: 20s, rejects: {class: refused}}]
clusters: [{id: c, pods: {start: 20s, stop: 10s}}]
events:
- {at: 0s, cluster: c, create: {name: app0, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 300m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app1, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 350m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app2, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 400m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app3, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 450m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app4, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 500m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app5, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 550m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app6, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 600m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app7, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 650m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app8, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 700m}}}]}}}}
- {at: 0s, cluster: c, create: {name: app9, template: {metadata: {labels: {class: refused}}, spec: {containers: [{name: c, resources: {requests: {cpu: 750m}}}]}}}}
- {at: 3h, cluster: c, create: {name: app10, template: {metadata: {labels: {class: other}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1500m}}}]}}}}
