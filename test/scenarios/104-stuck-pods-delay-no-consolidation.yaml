# Five workloads cannot be helped: one that all nodes reject, with trials in 90 racks until the end, one that is too large, one without
# stock, and an impossible affinity and spread. The nodes of pool y are consolidated in 130 s all the same, as they are without these.
# expect: pending == 16
# expect: offerings.y-16 == 0
# expect: offerings.y-8 == 4
seed: 1
until: 8m10s
policy: {disruptionBudgets: [{nodes: 100%}]}
offerings:
- {name: y-8, allocatable: {cpu: "8"}, cost: 0.34, labels: {pool: "y"}, domains: &zones [{name: a, stock: 99}, {name: b, stock: 99}, {name: c, stock: 99}]}
- {name: y-16, allocatable: {cpu: "16"}, cost: 0.68, labels: {pool: "y"}, domains: *zones}
- {name: z-2, allocatable: {cpu: "2"}, cost: 0.1, labels: {pool: z}, domains: *zones}
- {name: rare, allocatable: {cpu: "8"}, cost: 1, labels: {pool: sold-out}, domains: [{name: a, stock: 0}]}
- {name: x-4, allocatable: {cpu: "4"}, cost: 0.2, labels: {pool: x}, domains: [{name: a/0, stock: 9}, {name: a/1, stock: 9}, {name: a/2, stock: 9}, {name: a/3, stock: 9}, {name: a/4, stock: 9}, {name: a/5, stock: 9},
    {name: a/6, stock: 9}, {name: a/7, stock: 9}, {name: a/8, stock: 9}, {name: a/9, stock: 9}, {name: a/10, stock: 9}, {name: a/11, stock: 9},
    {name: a/12, stock: 9}, {name: a/13, stock: 9}, {name: a/14, stock: 9}, {name: a/15, stock: 9}, {name: a/16, stock: 9}, {name: a/17, stock: 9},
    {name: a/18, stock: 9}, {name: a/19, stock: 9}, {name: a/20, stock: 9}, {name: a/21, stock: 9}, {name: a/22, stock: 9}, {name: a/23, stock: 9},
    {name: a/24, stock: 9}, {name: a/25, stock: 9}, {name: a/26, stock: 9}, {name: a/27, stock: 9}, {name: a/28, stock: 9}, {name: a/29, stock: 9},
    {name: b/0, stock: 9}, {name: b/1, stock: 9}, {name: b/2, stock: 9}, {name: b/3, stock: 9}, {name: b/4, stock: 9}, {name: b/5, stock: 9},
    {name: b/6, stock: 9}, {name: b/7, stock: 9}, {name: b/8, stock: 9}, {name: b/9, stock: 9}, {name: b/10, stock: 9}, {name: b/11, stock: 9},
    {name: b/12, stock: 9}, {name: b/13, stock: 9}, {name: b/14, stock: 9}, {name: b/15, stock: 9}, {name: b/16, stock: 9}, {name: b/17, stock: 9},
    {name: b/18, stock: 9}, {name: b/19, stock: 9}, {name: b/20, stock: 9}, {name: b/21, stock: 9}, {name: b/22, stock: 9}, {name: b/23, stock: 9},
    {name: b/24, stock: 9}, {name: b/25, stock: 9}, {name: b/26, stock: 9}, {name: b/27, stock: 9}, {name: b/28, stock: 9}, {name: b/29, stock: 9},
    {name: c/0, stock: 9}, {name: c/1, stock: 9}, {name: c/2, stock: 9}, {name: c/3, stock: 9}, {name: c/4, stock: 9}, {name: c/5, stock: 9},
    {name: c/6, stock: 9}, {name: c/7, stock: 9}, {name: c/8, stock: 9}, {name: c/9, stock: 9}, {name: c/10, stock: 9}, {name: c/11, stock: 9},
    {name: c/12, stock: 9}, {name: c/13, stock: 9}, {name: c/14, stock: 9}, {name: c/15, stock: 9}, {name: c/16, stock: 9}, {name: c/17, stock: 9},
    {name: c/18, stock: 9}, {name: c/19, stock: 9}, {name: c/20, stock: 9}, {name: c/21, stock: 9}, {name: c/22, stock: 9}, {name: c/23, stock: 9},
    {name: c/24, stock: 9}, {name: c/25, stock: 9}, {name: c/26, stock: 9}, {name: c/27, stock: 9}, {name: c/28, stock: 9}, {name: c/29, stock: 9}]}
nodes:
- {offering: "", launch: 40s, register: 10s, rejects: {app: web}}
clusters: [{id: stock}, {id: drover, scheduler: drover}]
events:
- {at: 0s, cluster: stock, create: {name: batch, replicas: 6, template: {metadata: {labels: {app: batch}},
    spec: {nodeSelector: {pool: "y"}, containers: [{name: main, resources: {requests: {cpu: "13"}}}]}}}}
- {at: 1m, cluster: stock, create: {name: small, replicas: 12, template: {metadata: {labels: {app: small}},
    spec: {nodeSelector: {pool: "y"}, containers: [{name: main, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 2m, cluster: stock, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}},
    spec: {nodeSelector: {pool: x}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: stock, create: {name: huge, replicas: 1, template: {metadata: {labels: {app: huge}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "500"}}}]}}}}
- {at: 2m, cluster: stock, create: {name: rare, replicas: 1, template: {metadata: {labels: {app: rare}},
    spec: {nodeSelector: {pool: sold-out}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: stock, create: {name: lonely, replicas: 1, template: {metadata: {labels: {app: lonely}},
    spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: nobody}}}]}},
      containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: stock, create: {name: wide, replicas: 5, template: {metadata: {labels: {app: wide}},
    spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, minDomains: 5, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: wide}}}],
      nodeSelector: {pool: z}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 6m, cluster: stock, delete: {name: batch}}
- {at: 0s, cluster: drover, create: {name: batch, replicas: 6, template: {metadata: {labels: {app: batch}},
    spec: {nodeSelector: {pool: "y"}, containers: [{name: main, resources: {requests: {cpu: "13"}}}]}}}}
- {at: 1m, cluster: drover, create: {name: small, replicas: 12, template: {metadata: {labels: {app: small}},
    spec: {nodeSelector: {pool: "y"}, containers: [{name: main, resources: {requests: {cpu: "500m"}}}]}}}}
- {at: 2m, cluster: drover, create: {name: web, replicas: 3, template: {metadata: {labels: {app: web}},
    spec: {nodeSelector: {pool: x}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: drover, create: {name: huge, replicas: 1, template: {metadata: {labels: {app: huge}},
    spec: {containers: [{name: main, resources: {requests: {cpu: "500"}}}]}}}}
- {at: 2m, cluster: drover, create: {name: rare, replicas: 1, template: {metadata: {labels: {app: rare}},
    spec: {nodeSelector: {pool: sold-out}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: drover, create: {name: lonely, replicas: 1, template: {metadata: {labels: {app: lonely}},
    spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: nobody}}}]}},
      containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 2m, cluster: drover, create: {name: wide, replicas: 5, template: {metadata: {labels: {app: wide}},
    spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, minDomains: 5, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: wide}}}],
      nodeSelector: {pool: z}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 6m, cluster: drover, delete: {name: batch}}
