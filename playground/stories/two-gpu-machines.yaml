# Offerings for the tutorial on Kueue: only two GPU machines are in stock.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu-h100
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 31.22
  atomic: true
  provisioningTime: 5s
  domains:
  - {name: us-east-1a/rack-1a-06, stock: 2}
