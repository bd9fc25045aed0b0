# Kueue admits each pod of a Deployment on its own, so each successor starts first. The replicas keep their three zones, although the
# scheduler still counts the old pod when it places the successor.
# expect: outageSeconds == 0
# expect: evictions == 3
# expect: len(zones) == 3
# expect: concentratedWorkloads == 0
# expect: pending == 0
until: 3h
policy: {replacement: {expireAfter: 2h}}
offerings:
- {name: m6a-large, allocatable: {cpu: 1930m, memory: 6903Mi}, cost: 0.0864, domains: [{name: a, stock: 9}, {name: b, stock: 9}, {name: c, stock: 9}]}
nodes: [{offering: "", launch: 10s, register: 50s}]
clusters: [{id: c, scheduler: drover, pods: {start: 20s, stop: 10s}}]
events:
- at: 0s
  cluster: c
  create:
    name: web
    replicas: 3
    template:
      metadata: {labels: {app: web, kueue.x-k8s.io/managed: "true"}}
      spec:
        containers: [{name: c, resources: {requests: {cpu: 500m}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, minDomains: 3, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
