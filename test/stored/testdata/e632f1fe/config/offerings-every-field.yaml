apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu
  instanceType: a3
  labels: {accelerator: h100, kubernetes.io/arch: arm64}
  allocatable: {cpu: 95500m, memory: 1Ti, nvidia.com/gpu: "8", pods: "32"}
  taints: [{key: nvidia.com/gpu, effect: NoSchedule}, {key: team, value: research, effect: PreferNoSchedule}]
  cost: 31.22
  atomic: true
  availability: Low
  provisioningTime: 3m
  template: v2
  devices:
  - driver: gpu.nvidia.com
    count: 8
    sharedCounters: [{name: gpu, counters: {memory: {value: 80Gi}}}]
    devices:
    - name: whole
      attributes: {productName: {string: H100}, cores: {int: 132}, mig: {bool: false}, driverVersion: {version: 1.2.3}}
      capacity: {memory: {value: 80Gi}}
      consumesCounters: [{counterSet: gpu, counters: {memory: {value: 80Gi}}}]
  - {driver: nic.example.com, devices: [{name: nic}]}
  domains:
  - {name: a/r1, stock: 4}
  - {name: hall, labels: {example.com/hall: "7"}, stock: 2147483647}
  - {name: b}
- name: cloud
  allocatable: {cpu: "4"}
  stockUnknown: true
  clusters: [east, west]
  domains: [{name: a, stock: 5, hiddenStock: 3}, {name: b, hiddenStock: 0}, {name: c}]
- {name: least, allocatable: {cpu: "1"}, domains: [{name: a}]}
- {name: spot-karpenter, labels: {karpenter.sh/capacity-type: spot}, allocatable: {cpu: "1"}, domains: [{name: a}]}
- {name: spot-eks, labels: {eks.amazonaws.com/capacityType: SPOT}, allocatable: {cpu: "1"}, domains: [{name: a}]}
- {name: spot-gke, labels: {cloud.google.com/gke-spot: "true"}, allocatable: {cpu: "1"}, domains: [{name: a}]}
- {name: spot-aks, labels: {kubernetes.azure.com/scalesetpriority: spot}, allocatable: {cpu: "1"}, domains: [{name: a}]}
- name: reserved
  allocatable: {cpu: 1.5, memory: 1073741824, pods: 32}
  cost: 2
  prepaid: true
  endsAt: "2027-03-01T11:00:00Z"
  domains: [{name: a, stock: 2}]
- {name: reserved-karpenter, labels: {karpenter.sh/capacity-type: reserved}, allocatable: {cpu: "1"}, cost: 2, domains: [{name: a, stock: 2}]}
