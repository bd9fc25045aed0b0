# Each of ten expired nodes has one small protected pod that never ends. Then the services are rolled out.
# expect: pending == 0
# expect: costPerHour <= 2.6
# expect: excessEvictions == 0
# expect: nodesKilled == 0
until: 23h
policy: {replacement: {expireAfter: 12h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0m, cluster: c, create: {name: keep0, replicas: 1, template: {metadata: {labels: {app: keep0}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 0m, cluster: c, create: {name: web0, replicas: 5, template: {metadata: {labels: {app: web0}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 5m, cluster: c, create: {name: keep1, replicas: 1, template: {metadata: {labels: {app: keep1}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 5m, cluster: c, create: {name: web1, replicas: 5, template: {metadata: {labels: {app: web1}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 10m, cluster: c, create: {name: keep2, replicas: 1, template: {metadata: {labels: {app: keep2}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 10m, cluster: c, create: {name: web2, replicas: 5, template: {metadata: {labels: {app: web2}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 15m, cluster: c, create: {name: keep3, replicas: 1, template: {metadata: {labels: {app: keep3}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 15m, cluster: c, create: {name: web3, replicas: 5, template: {metadata: {labels: {app: web3}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 20m, cluster: c, create: {name: keep4, replicas: 1, template: {metadata: {labels: {app: keep4}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 20m, cluster: c, create: {name: web4, replicas: 5, template: {metadata: {labels: {app: web4}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 25m, cluster: c, create: {name: keep5, replicas: 1, template: {metadata: {labels: {app: keep5}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 25m, cluster: c, create: {name: web5, replicas: 5, template: {metadata: {labels: {app: web5}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 30m, cluster: c, create: {name: keep6, replicas: 1, template: {metadata: {labels: {app: keep6}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 30m, cluster: c, create: {name: web6, replicas: 5, template: {metadata: {labels: {app: web6}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 35m, cluster: c, create: {name: keep7, replicas: 1, template: {metadata: {labels: {app: keep7}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 35m, cluster: c, create: {name: web7, replicas: 5, template: {metadata: {labels: {app: web7}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 40m, cluster: c, create: {name: keep8, replicas: 1, template: {metadata: {labels: {app: keep8}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 40m, cluster: c, create: {name: web8, replicas: 5, template: {metadata: {labels: {app: web8}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 45m, cluster: c, create: {name: keep9, replicas: 1, template: {metadata: {labels: {app: keep9}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "250m"}}}]}}}}
- {at: 45m, cluster: c, create: {name: web9, replicas: 5, template: {metadata: {labels: {app: web9}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "750m"}}}]}}}}
- {at: 840m, cluster: c, rollout: {name: web0}}
- {at: 860m, cluster: c, rollout: {name: web1}}
- {at: 880m, cluster: c, rollout: {name: web2}}
- {at: 900m, cluster: c, rollout: {name: web3}}
- {at: 920m, cluster: c, rollout: {name: web4}}
- {at: 940m, cluster: c, rollout: {name: web5}}
- {at: 960m, cluster: c, rollout: {name: web6}}
- {at: 980m, cluster: c, rollout: {name: web7}}
- {at: 1000m, cluster: c, rollout: {name: web8}}
- {at: 1020m, cluster: c, rollout: {name: web9}}
