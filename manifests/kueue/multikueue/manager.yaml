# For the MultiKueue manager cluster: a queue whose workloads run in the workers east and west. The name of a MultiKueueCluster has to be
# the worker's cluster id in Drover. Its Secret is in Kueue's namespace, and has the key kubeconfig.
apiVersion: kueue.x-k8s.io/v1beta2
kind: MultiKueueCluster
metadata:
  name: east
spec:
  clusterSource:
    kubeConfig: {locationType: Secret, location: east-kubeconfig}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: MultiKueueCluster
metadata:
  name: west
spec:
  clusterSource:
    kubeConfig: {locationType: Secret, location: west-kubeconfig}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: MultiKueueConfig
metadata:
  name: fleet
spec:
  clusters: [east, west]
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata:
  name: multikueue
spec:
  controllerName: kueue.x-k8s.io/multikueue
  parameters:
    apiGroup: kueue.x-k8s.io
    kind: MultiKueueConfig
    name: fleet
---
# This flavor only holds the quota of the whole fleet. The dispatcher chooses among the flavors of the workers.
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: fleet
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
    - name: fleet
      resources:
      - {name: cpu, nominalQuota: "100000"}
      - {name: memory, nominalQuota: 1Pi}
      - {name: nvidia.com/gpu, nominalQuota: "8192"}
  admissionChecksStrategy:
    admissionChecks:
    - name: multikueue
---
# Each worker needs this namespace, and a LocalQueue of this name in it.
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  name: training
spec:
  clusterQueue: training
