# A protected Job keeps the only node, which is closed. While the manager is down, a service is restarted, and nobody removes the taint.
# Right: its pods run on that node.
# known fault: pending == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
until: 16h
policy: {replacement: {expireAfter: 12h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: keep, kind: Job, duration: 100h, replicas: 1, template: {metadata: {labels: {app: keep}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 0s, cluster: c, create: {name: web, replicas: 3, strategy: Recreate, template: {metadata: {labels: {app: web}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 13h, cluster: c, fault: {kind: managerDown}}
- {at: 14h, cluster: c, rollout: {name: web}}
