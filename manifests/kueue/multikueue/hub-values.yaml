# Values of Drover's chart for the cluster with the autoscaler: each worker has an offering of its own.
autoscaler:
  offerings:
  - name: a3-highgpu-8g
    clusters: [east]
    allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
    cost: 88
    domains: [{name: zone-a/rack-1, stock: 16}]
  - name: a3-ultragpu-8g
    clusters: [west]
    allocatable: {cpu: "224", memory: 2952Gi, nvidia.com/gpu: "8"}
    cost: 98
    domains: [{name: zone-b/rack-1, stock: 16}]
