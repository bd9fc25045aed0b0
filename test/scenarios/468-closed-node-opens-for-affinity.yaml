# A pod has to run beside a protected Job, whose node is closed.
# expect: timeToBound.max <= 65
# expect: launches == 1
# expect: pending == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
until: 20h
policy: {replacement: {expireAfter: 12h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: cache, kind: Job, duration: 100h, replicas: 1, template: {metadata: {labels: {app: cache}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 13h, cluster: c, create: {name: task, replicas: 1, template: {metadata: {labels: {app: task}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}],
      affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]}}}}}}
