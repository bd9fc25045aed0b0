# The playground's offerings. `up` copies this file into the playground's folder, where it is read again when it changes.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-general
  instanceType: m6i.4xlarge
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 0.77
  provisioningTime: 5s
  domains:
  - {name: us-east-1a, stock: 100}
  - {name: us-east-1b, stock: 100}
  - {name: us-east-1c, stock: 100}
- name: gpu-h100
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 31.22
  atomic: true
  provisioningTime: 5s
  domains:
  - {name: us-east-1a/rack-1a-06, stock: 40}
  - {name: us-east-1a/rack-1a-07, stock: 64}
  - {name: us-east-1b/rack-1b-03, stock: 52}
- name: gpu-a100 # the stories kueue-fallback and kueue-priority give it a stock
  instanceType: a2-ultragpu-8g
  allocatable: {cpu: "96", memory: 1360Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 40.55
  provisioningTime: 5s
  domains:
  - {name: us-east-1a, stock: 0}
