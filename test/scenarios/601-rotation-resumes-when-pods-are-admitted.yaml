# A policy refuses all new pods for two hours, while the nodes expire. Only the databases of the first node wait for that long.
# expect: outageSeconds <= 30000
# expect: oldestNodeSeconds <= 7200
# expect: nodes == 5
until: 7h
policy: {replacement: {expireAfter: 4h}}
offerings:
- {name: m16, template: old, cost: 0.768, allocatable: {cpu: "16", memory: 64Gi}, domains: [{name: a, stock: 200}]}
nodes: [{offering: "", launch: 30s, register: 30s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- {at: 239m, cluster: c, fault: {kind: podsRefused, for: 2h}}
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
