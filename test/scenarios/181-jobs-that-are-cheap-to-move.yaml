# In each cluster a Job is left alone on a large node. It moves to a small one only if its pod or its namespace has an eviction weight,
# also if the namespace gets it later. do-not-disrupt wins over a weight. A namespace's weight above 1 lets no Job move.
# expect: clusters.plain.evictions == 0
# expect: clusters.plain.launches == 1
# expect: clusters.pod.evictions == 1
# expect: clusters.pod.offerings.cpu-16 == 0
# expect: clusters.namespace.evictions == 1
# expect: clusters.namespace.offerings.cpu-16 == 0
# expect: clusters.protected.evictions == 0
# expect: clusters.protected.launches == 1
# expect: clusters.dear.evictions == 0
# expect: clusters.dear.launches == 1
until: 2h
offerings:
- {name: cpu-4, allocatable: {cpu: "4", memory: 16Gi}, cost: 0.2, domains: [{name: a, stock: 100}]}
- {name: cpu-16, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.8, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: plain, scheduler: drover}, {id: pod, scheduler: drover}, {id: namespace, scheduler: stock}, {id: protected, scheduler: drover},
  {id: dear, scheduler: drover, objects: [{apiVersion: v1, kind: Namespace, metadata: {name: batch, annotations: {fleet.lucy.sh/eviction-weight: "1.1"}}}]}]
events:
- {at: 0s, cluster: plain, create: &job {name: job, namespace: batch, kind: Job, duration: 24h, template: {
    spec: &spec {containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}}}
- {at: 0s, cluster: namespace, create: *job}
- {at: 0s, cluster: dear, create: *job}
- {at: 0s, cluster: pod, create: {name: job, kind: Job, duration: 24h, template: {spec: *spec,
    metadata: {annotations: {fleet.lucy.sh/eviction-weight: "0.1"}}}}}
- {at: 0s, cluster: protected, create: {name: job, kind: Job, duration: 24h, template: {spec: *spec,
    metadata: {annotations: {fleet.lucy.sh/eviction-weight: "0", karpenter.sh/do-not-disrupt: "true"}}}}}
- {at: 0s, cluster: plain, create: &side {name: side, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "12"}}}]}}}}
- {at: 0s, cluster: pod, create: *side}
- {at: 0s, cluster: namespace, create: *side}
- {at: 0s, cluster: protected, create: *side}
- {at: 0s, cluster: dear, create: *side}
- {at: 10m, cluster: dear, delete: {name: side}}
- {at: 10m, cluster: plain, delete: {name: side}}
- {at: 10m, cluster: pod, delete: {name: side}}
- {at: 10m, cluster: namespace, delete: {name: side}}
- {at: 10m, cluster: protected, delete: {name: side}}
- {at: 1h, cluster: namespace, apply: {apiVersion: v1, kind: Namespace, metadata: {name: batch, annotations: {fleet.lucy.sh/eviction-weight: "0"}}}}
