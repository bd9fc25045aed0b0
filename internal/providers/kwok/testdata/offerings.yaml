# What the simulated cloud sells. The file is read again when it changes: lower a stock to see it run out.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu-h100
  instanceType: a3-highgpu-8g
  labels: {accelerator-type: nvidia-h100-80gb}
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, effect: NoSchedule}]
  cost: 31.22
  atomic: true
  provisioningTime: 3m
  domains:
  - {name: us-east-1a/rack-07-14, stock: 64}
  - {name: us-east-1a/rack-07-15, stock: 64}
  - {name: us-east-1b/rack-11-02, stock: 64}
  - {name: us-east-1c/rack-03-21, stock: 8}
- name: gpu-h100-spot
  instanceType: a3-highgpu-8g
  labels: {accelerator-type: nvidia-h100-80gb, capacity-type: spot}
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, effect: NoSchedule}, {key: capacity-type, value: spot, effect: NoSchedule}]
  cost: 9.50
  availability: Medium
  provisioningTime: 3m
  domains:
  - {name: us-east-1a/rack-07-16, stock: 32}
  - {name: us-east-1b/rack-11-03, stock: 32}
- name: cpu-general
  instanceType: m6i.8xlarge
  allocatable: {cpu: "32", memory: 128Gi}
  cost: 2.44
  provisioningTime: 1m
  domains:
  - {name: us-east-1a, stock: 400}
  - {name: us-east-1b, stock: 400}
  - {name: us-east-1c, stock: 200}
- name: cpu-small
  instanceType: m6i.4xlarge
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 1.30
  provisioningTime: 1m
  domains:
  - {name: us-east-1a, stock: 400}
  - {name: us-east-1b, stock: 400}
  - {name: us-east-1c, stock: 200}
- name: cpu-batch
  instanceType: m6i.24xlarge
  allocatable: {cpu: "96", memory: 384Gi}
  cost: 7.20
  provisioningTime: 90s
  domains:
  - {name: us-east-1a, stock: 100}
  - {name: us-east-1b, stock: 100}
  - {name: us-east-1c, stock: 100}
