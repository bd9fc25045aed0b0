# The offerings of the story kueue-fleet. Its queues and its Job are in manifests/kueue/multikueue.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: h100-east # a cloud: at most 4 nodes, and only a launch shows whether it has them
  clusters: [east]
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 28
  stockUnknown: true
  provisioningTime: 2s
  domains: [{name: east-a/rack-1, stock: 4}]
- name: h100-west # a data centre
  clusters: [west]
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 31
  provisioningTime: 2s
  domains: [{name: west-a/rack-2, stock: 6}]
- name: h200-central
  clusters: [east, west]
  instanceType: a3-ultragpu-8g
  allocatable: {cpu: "224", memory: 2952Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 45
  provisioningTime: 2s
  domains: [{name: central-a/rack-3, stock: 2}]
