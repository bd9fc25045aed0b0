apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu-server
  allocatable: {cpu: "63", memory: 500Gi, nvidia.com/gpu: "8"} # as in kubectl describe node
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 1
  provisioningTime: 5m
  domains: [{name: room-1, stock: 4}] # the number of lines in HOSTS with this offering and domain
