apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: large
  labels: {pool: gpu}
  allocatable: {cpu: 1900m, memory: 2Gi, deviceclass.resource.kubernetes.io/gpu.example.com: "2"}
  cost: 1.6
  domains: [{name: local, stock: 3}]
- name: small
  # A saving would not launch it while its devices are unknown.
  devices: [{driver: gpu.example.com, count: 2, devices: [{name: gpu, attributes: {model: {string: big}}}]}]
  labels: {pool: gpu}
  allocatable: {cpu: "1", memory: 1Gi, deviceclass.resource.kubernetes.io/gpu.example.com: "2"}
  cost: 1
  domains: [{name: local, stock: 4}]
- name: batch
  taints: [{key: batch, effect: NoSchedule}]
  allocatable: {cpu: "1", memory: 1Gi}
  cost: 0.1
  domains: [{name: local, stock: 2}]
