# A queue with Drover's admission check, and a job for it.
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityCheckConfig
metadata: {name: batch}
spec: {}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata: {name: capacity}
spec:
  controllerName: fleet.lucy.sh/available-capacity
  parameters: {apiGroup: fleet.lucy.sh, kind: CapacityCheckConfig, name: batch}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata: {name: batch}
spec:
  nodeLabels: {node.kubernetes.io/instance-type: batch}
  tolerations: [{key: batch, operator: Exists}]
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata: {name: batch}
spec:
  namespaceSelector: {}
  resourceGroups: [{coveredResources: [cpu], flavors: [{name: batch, resources: [{name: cpu, nominalQuota: "2"}]}]}]
  admissionChecksStrategy: {admissionChecks: [{name: capacity}]}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata: {name: batch}
spec: {clusterQueue: batch}
---
apiVersion: batch/v1
kind: Job
metadata: {name: train, labels: {kueue.x-k8s.io/queue-name: batch}}
spec:
  suspend: true
  parallelism: 2
  completions: 2
  template:
    spec:
      schedulerName: drover-scheduler
      restartPolicy: Never
      containers: [{name: main, image: "localhost/workload:test", args: [exit], resources: {requests: {cpu: 400m}}}]
