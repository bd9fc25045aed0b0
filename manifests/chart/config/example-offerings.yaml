# The offerings of simulated nodes, unless autoscaler.offerings has others.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-general
  instanceType: m6i.8xlarge
  allocatable: {cpu: "32", memory: 128Gi}
  cost: 2.44
  provisioningTime: 10s
  domains:
  - {name: zone-a, stock: 100}
  - {name: zone-b, stock: 100}
  - {name: zone-c, stock: 100}
- name: gpu-h100
  instanceType: a3-highgpu-8g
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 31.22
  atomic: true
  provisioningTime: 10s
  domains:
  - {name: zone-a/rack-a1, stock: 64}
  - {name: zone-b/rack-b1, stock: 64}
