# Windows pods, amd64 pods, and pods that accept Linux on any architecture or else Windows run in one cluster, with a DaemonSet for each system.
# Each gets the cheapest node of its kind.
# expect: pending == 0
# expect: offerings.win-* == 1
# expect: offerings.arm-* >= 1
# expect: launches == nodes
# expect: actionsInLastHalf == 0
seed: 1
until: 3h
offerings:
- {name: c4, cost: 0.17, allocatable: {cpu: 3920m, memory: 6977Mi, pods: '58'}, labels: &amd64 {kubernetes.io/os: linux, kubernetes.io/arch: amd64},
  domains: &zones [{name: a, stock: 100}, {name: b, stock: 100}, {name: c, stock: 100}]}
- {name: c8, cost: 0.34, allocatable: {cpu: 7910m, memory: 14555Mi, pods: '58'}, labels: *amd64, domains: *zones}
- {name: c16, cost: 0.68, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, labels: *amd64, domains: *zones}
- {name: m4, cost: 0.192, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, labels: *amd64, domains: *zones}
- {name: m8, cost: 0.384, allocatable: {cpu: 7910m, memory: 29710Mi, pods: '58'}, labels: *amd64, domains: *zones}
- {name: m16, cost: 0.768, allocatable: {cpu: 15890m, memory: 60020Mi, pods: '234'}, labels: *amd64, domains: *zones}
- {name: arm-c4, cost: 0.136, allocatable: {cpu: 3920m, memory: 6977Mi, pods: '58'}, labels: &arm64 {kubernetes.io/os: linux, kubernetes.io/arch: arm64},
  domains: *zones}
- {name: arm-c8, cost: 0.272, allocatable: {cpu: 7910m, memory: 14555Mi, pods: '58'}, labels: *arm64, domains: *zones}
- {name: arm-c16, cost: 0.544, allocatable: {cpu: 15890m, memory: 29710Mi, pods: '234'}, labels: *arm64, domains: *zones}
- {name: arm-m4, cost: 0.1536, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, labels: *arm64, domains: *zones}
- {name: arm-m8, cost: 0.3072, allocatable: {cpu: 7910m, memory: 29710Mi, pods: '58'}, labels: *arm64, domains: *zones}
- {name: arm-m16, cost: 0.6144, allocatable: {cpu: 15890m, memory: 60020Mi, pods: '234'}, labels: *arm64, domains: *zones}
- {name: win-m4, cost: 0.3744, allocatable: {cpu: 3920m, memory: 14555Mi, pods: '58'}, labels: &windows {kubernetes.io/os: windows, kubernetes.io/arch: amd64},
  taints: &taints [{key: windows, effect: NoSchedule}], domains: *zones}
- {name: win-m8, cost: 0.7488, allocatable: {cpu: 7910m, memory: 29710Mi, pods: '58'}, labels: *windows, taints: *taints, domains: *zones}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  objects:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {
            app: agent}}, spec: {nodeSelector: {kubernetes.io/os: linux}, containers: [{name: main, resources: {requests: {cpu: 200m, memory: 300Mi}}}]}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: win-agent}, spec: {selector: {matchLabels: {app: win-agent}}, template: {metadata: {
          labels: {app: win-agent}}, spec: {nodeSelector: {kubernetes.io/os: windows}, tolerations: &tolerations [{key: windows, operator: Exists}],
          containers: [{name: main, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
events:
- {at: 0s, cluster: prod, create: {name: iis, replicas: 3, template: {metadata: {labels: {app: iis}}, spec: {nodeSelector: {kubernetes.io/os: windows},
        tolerations: *tolerations, containers: [{name: main, resources: {requests: {cpu: '2', memory: 4Gi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: legacy, replicas: 7, template: {metadata: {labels: {app: legacy}}, spec: {nodeSelector: {kubernetes.io/os: linux,
          kubernetes.io/arch: amd64}, containers: [{name: main, resources: {requests: {cpu: '1', memory: 1Gi}}}]}}}}
- {at: 0s, cluster: prod, create: {name: portable, replicas: 15, template: {metadata: {labels: {app: portable}}, spec: {tolerations: *tolerations, affinity: {
          nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: In,
                      values: [linux]}, {key: kubernetes.io/arch, operator: In, values: [arm64, amd64]}]}, {matchExpressions: [{key: kubernetes.io/os,
                      operator: In, values: [windows]}]}]}}}, containers: [{name: main, resources: {requests: {cpu: '1', memory: 1Gi}}}]}}}}
