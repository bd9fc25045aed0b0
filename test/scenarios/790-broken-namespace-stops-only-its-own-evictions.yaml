# All nodes get a new template, and the new pods of one namespace crash. It loses the four databases of one node, and keeps its other two nodes.
# The four nodes of the other namespace are replaced, with a budget of one node. Restarts change nothing.
# expect: evictions == 20
# expect: reclaims == 5
# expect: launches == 12
# expect: emptyNodes == 0
until: 5h
offerings:
- {name: m16, template: old, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {at: 0s, cluster: c, create: {name: tenant0, namespace: tenant, kind: StatefulSet, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {at: 0s, cluster: c, create: {name: tenant1, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant2, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant3, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant4, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant5, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant6, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant7, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant8, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant9, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant10, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 0s, cluster: c, create: {name: tenant11, namespace: tenant, kind: StatefulSet, template: *pod}}
- {at: 10m, cluster: c, create: {name: web, namespace: shop, replicas: 16, template: *pod}}
- {at: 59m, cluster: c, fault: {kind: podsCrash, namespace: tenant}}
- {at: 60m, offering: m16, template: new}
- {at: 85m, cluster: c, fault: {kind: managerDown, for: 1m}}
- {at: 3h, fault: {kind: autoscalerDown, for: 1m}}
