apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu
  instanceType: a3
  labels: {accelerator: h100, kubernetes.io/arch: arm64}
  resources: {cpu: 95500m, memory: 1Ti, nvidia.com/gpu: "8", pods: "32"}
  taints: ["nvidia.com/gpu:NoSchedule", "team=research:PreferNoSchedule", "example.com/empty=:NoExecute"]
  cost: 31.22
  atomic: true
  availability: Low
  provisioningTime: 3m
  domains:
  - {zone: a, rack: r1, count: 4}
  - {zone: a, rack: "", count: 2147483647}
  - {zone: b}
- {name: least, resources: {cpu: "1"}, taints: [], domains: [{zone: a}]}
