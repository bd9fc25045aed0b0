# Values for TestRelease, which the released chart and today's both have to accept. They shorten delays, and have offerings for the
# workers of the kind cluster.
image: {pullPolicy: Never}
coordinator: {enabled: true}
kueue: {enabled: true}
autoscaler:
  config:
    provider: {kwok: {launchLatency: 100ms, registerLatency: 100ms}}
    policy: {consolidationDelay: 1s, collapseHold: 1s}
  offerings:
  - name: gpu-h100
    instanceType: a3-highgpu-8g # that of the examples for Kueue
    allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
    taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
    cost: 30
    domains: [{name: zone-a, stock: 6}] # the upgrade counts on this number
  - name: worker
    allocatable: {cpu: "1", memory: 1Gi}
    cost: 10
    domains: [{name: zone-a, stock: 1}]
  - name: cheaper-worker
    allocatable: {cpu: "1", memory: 1Gi}
    cost: 1
    domains: [{name: zone-a, stock: 0}]
