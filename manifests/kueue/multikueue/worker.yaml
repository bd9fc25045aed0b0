# For each MultiKueue worker: a queue with the admission check for capacity. Set the labels of the nodes that you want. A worker may have
# flavors for which it has no offering.
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityCheckConfig
metadata:
  name: gpu
spec: {}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata:
  name: fleet-capacity
spec:
  controllerName: fleet.lucy.sh/available-capacity
  parameters:
    apiGroup: fleet.lucy.sh
    kind: CapacityCheckConfig
    name: gpu
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: gpu-h100
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a3-highgpu-8g
  tolerations:
  - {key: drover.sh/simulated, operator: Exists, effect: NoSchedule} # allows simulated nodes
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: gpu-h200
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a3-ultragpu-8g
  tolerations:
  - {key: drover.sh/simulated, operator: Exists, effect: NoSchedule} # allows simulated nodes
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: training
spec:
  namespaceSelector: {}
  resourceGroups:
  - coveredResources: [cpu, memory, nvidia.com/gpu]
    flavors:
    - name: gpu-h100
      resources:
      - {name: cpu, nominalQuota: "100000"}
      - {name: memory, nominalQuota: 1Pi}
      - {name: nvidia.com/gpu, nominalQuota: "8192"}
    - name: gpu-h200
      resources:
      - {name: cpu, nominalQuota: "100000"}
      - {name: memory, nominalQuota: 1Pi}
      - {name: nvidia.com/gpu, nominalQuota: "8192"}
  admissionChecksStrategy:
    admissionChecks:
    - name: fleet-capacity
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  name: training
spec:
  clusterQueue: training
