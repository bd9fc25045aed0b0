apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-general
  instanceType: m6i.8xlarge
  resources: {cpu: "32", memory: 128Gi}
  cost: 2.44
  provisioningTime: 10s
  domains:
  - {zone: zone-a, count: 100}
  - {zone: zone-b, count: 100}
  - {zone: zone-c, count: 100}
- name: gpu-h100
  instanceType: a3-highgpu-8g
  resources: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: ["nvidia.com/gpu=present:NoSchedule"]
  cost: 31.22
  atomic: true
  provisioningTime: 10s
  domains:
  - {zone: zone-a, rack: rack-a1, count: 64}
  - {zone: zone-b, rack: rack-b1, count: 64}
