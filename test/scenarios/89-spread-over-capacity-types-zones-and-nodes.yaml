# Pods have hard spread constraints over capacity types, zones and nodes at once.
# expect: pending == 0
# expect: emptyNodes == 0
# expect: timeToBound.max <= 65
# expect: actionsInLastHalf == 0
# expect: nodes <= 13
seed: 1
until: 1h
offerings:
- {name: c2, instanceType: c2, cost: 0.085, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 1930m, memory: 3188Mi, pods: "58"},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: spot-c2, instanceType: c2, cost: 0.0297, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 1930m, memory: 3188Mi, pods: "58"}, domains: *zones}
- {name: c4, instanceType: c4, cost: 0.17, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 3920m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: spot-c4, instanceType: c4, cost: 0.0595, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 3920m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: c8, instanceType: c8, cost: 0.34, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 7910m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: spot-c8, instanceType: c8, cost: 0.119, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 7910m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: c16, instanceType: c16, cost: 0.68, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 15890m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: spot-c16, instanceType: c16, cost: 0.238, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 15890m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: m2, instanceType: m2, cost: 0.096, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 1930m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: spot-m2, instanceType: m2, cost: 0.0336, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 1930m, memory: 6977Mi, pods: "58"}, domains: *zones}
- {name: m4, instanceType: m4, cost: 0.192, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: spot-m4, instanceType: m4, cost: 0.0672, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 3920m, memory: 14555Mi, pods: "58"}, domains: *zones}
- {name: m8, instanceType: m8, cost: 0.384, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 7910m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: spot-m8, instanceType: m8, cost: 0.1344, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 7910m, memory: 29710Mi, pods: "58"}, domains: *zones}
- {name: m16, instanceType: m16, cost: 0.768, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: 15890m, memory: 60020Mi, pods: "58"}, domains: *zones}
- {name: spot-m16, instanceType: m16, cost: 0.2688, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: 15890m, memory: 60020Mi, pods: "58"}, domains: *zones}
nodes: [{offering: "", launch: 30s, register: 20s}]
clusters: [{id: p, scheduler: stock}]
events:
- {at: 0s, cluster: p, create: {name: web, replicas: 13,
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, resources: {requests: {cpu: "1", memory: 1Gi}}}],
    topologySpreadConstraints: [{topologyKey: karpenter.sh/capacity-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}},
      {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}},
      {topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}}}}
- {at: 10m, cluster: p, scale: {name: web, replicas: 25}}
