# Each pod gets exactly one node, however long the launch takes within the registration deadline.
# expect: pending == 0
# expect: launches == 9
# expect: failedLaunches == 0
seed: 1
until: 1h
offerings:
- {name: instant, allocatable: {cpu: '16'}, cost: 1, labels: {speed: instant}, domains: [{name: a, stock: 100}]}
- {name: slow, allocatable: {cpu: '16'}, cost: 1, labels: {speed: slow}, domains: [{name: a, stock: 100}]}
- {name: slowest, allocatable: {cpu: '16'}, cost: 1, labels: {speed: slowest}, domains: [{name: a, stock: 100}]}
nodes:
- {offering: instant, launch: 0s}
- {offering: slow, launch: 3m}
- {offering: slowest, launch: 6m}
clusters: [{id: c, nominations: false}]
events:
- {at: 0s, cluster: c, create: {name: instant, replicas: 3, template: {spec: {nodeSelector: {speed: instant}, containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 0s, cluster: c, create: {name: slow, replicas: 3, template: {spec: {nodeSelector: {speed: slow}, containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
- {at: 0s, cluster: c, create: {name: slowest, replicas: 3, template: {spec: {nodeSelector: {speed: slowest}, containers: [{name: c, resources: {requests: {cpu: '16'}}}]}}}}
