# The offerings of BenchmarkGangs: 40 nodes, of which 16 are for both workers. The benchmark sets their provisioningTime.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: h100-east
  clusters: [east]
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 30
  atomic: true
  domains: [{name: east-a/rack-1, stock: 16}]
- name: h100-west
  clusters: [west]
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 31
  atomic: true
  domains: [{name: west-a/rack-2, stock: 8}]
- name: h100-central
  clusters: [east, west]
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 32
  atomic: true
  domains: [{name: central-a/rack-3, stock: 16}]
