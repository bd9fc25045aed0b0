# A queue for jobs that have to run in one rack: their pod template has the annotation kueue.x-k8s.io/podset-required-topology:
# topology.kubernetes.io/rack. Kueue creates a ProvisioningRequest, for which Drover launches the nodes. Set the labels of the nodes that you want.
apiVersion: kueue.x-k8s.io/v1beta2
kind: Topology
metadata:
  name: racks
spec:
  levels:
  - nodeLabel: topology.kubernetes.io/rack
  - nodeLabel: kubernetes.io/hostname
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: gpu-racks
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a3-highgpu-8g
  tolerations: # unlike the check, the class adds none
  - {key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}
  - {key: drover.sh/simulated, operator: Exists, effect: NoSchedule} # allows simulated nodes
  topologyName: racks
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ProvisioningRequestConfig
metadata:
  name: fleet
spec:
  provisioningClassName: capacity.fleet.lucy.sh
  parameters:
    ValidUntilSeconds: "900" # timeout for the nodes, after which the quota is released
    BookingSeconds: "600"    # how long nodes are reserved for pods that do not exist yet
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata:
  name: fleet-provisioning
spec:
  controllerName: kueue.x-k8s.io/provisioning-request
  parameters:
    apiGroup: kueue.x-k8s.io
    kind: ProvisioningRequestConfig
    name: fleet
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: racks
spec:
  namespaceSelector: {}
  resourceGroups:
  - coveredResources: [cpu, memory, nvidia.com/gpu]
    flavors:
    - name: gpu-racks
      resources:
      - {name: cpu, nominalQuota: "10000"}
      - {name: memory, nominalQuota: 100Ti}
      - {name: nvidia.com/gpu, nominalQuota: "512"}
  admissionChecksStrategy:
    admissionChecks:
    - name: fleet-provisioning
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  namespace: default
  name: racks
spec:
  clusterQueue: racks
