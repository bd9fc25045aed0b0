# No new pod becomes Ready, and all five nodes get a new template. Only the databases of the first node are lost, also if the manager
# and the autoscaler restart, each alone and both together.
# expect: evictions == 4
# expect: launches <= 7
# expect: emptyNodes == 0
until: 6h
offerings:
- {name: m16, template: old, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {at: 59m, cluster: c, fault: {kind: podsCrash}}
- {at: 60m, offering: m16, template: new}
- {at: 2h, cluster: c, fault: {kind: managerDown, for: 1m}}
- {at: 3h, fault: {kind: autoscalerDown, for: 1m}}
- {at: 4h, cluster: c, fault: {kind: managerDown, for: 1m}}
- {at: 4h, fault: {kind: autoscalerDown, for: 1m}}
- {cluster: c, create: {name: db0, kind: StatefulSet, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}}}}
- {cluster: c, create: {name: db1, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db2, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db3, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db4, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db5, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db6, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db7, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db8, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db9, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db10, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db11, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db12, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db13, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db14, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db15, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db16, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db17, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db18, kind: StatefulSet, template: *pod}}
- {cluster: c, create: {name: db19, kind: StatefulSet, template: *pod}}
