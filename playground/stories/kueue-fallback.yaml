# A queue that prefers H100 to A100 nodes, and a job of 32 GPUs that can use either. Kueue needs the feature gate ConcurrentAdmission.
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata:
  name: fallback-capacity
spec:
  controllerName: fleet.lucy.sh/available-capacity
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: h100
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a3-highgpu-8g
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: a100
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a2-ultragpu-8g
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: fallback
spec:
  namespaceSelector: {}
  resourceGroups:
  - coveredResources: [nvidia.com/gpu]
    flavors:
    - name: h100
      resources: [{name: nvidia.com/gpu, nominalQuota: "96"}]
    - name: a100
      resources: [{name: nvidia.com/gpu, nominalQuota: "96"}]
  admissionChecksStrategy:
    admissionChecks:
    - name: fallback-capacity
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  name: training
spec:
  clusterQueue: fallback
---
apiVersion: batch/v1
kind: Job
metadata:
  name: train
  labels: {kueue.x-k8s.io/queue-name: training}
spec:
  suspend: true
  parallelism: 4
  completions: 4
  template:
    spec:
      schedulerName: drover-scheduler
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: busybox
        resources:
          limits: {nvidia.com/gpu: "8"}
