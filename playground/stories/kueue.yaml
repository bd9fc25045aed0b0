# A queue with quota for 96 GPUs, whose workloads are admitted when the fleet has capacity for them, and three jobs of 32 GPUs.
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityCheckConfig
metadata:
  name: story-capacity
spec: {}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: AdmissionCheck
metadata:
  name: story-capacity
spec:
  controllerName: fleet.lucy.sh/available-capacity
  parameters:
    apiGroup: fleet.lucy.sh
    kind: CapacityCheckConfig
    name: story-capacity
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: story-h100
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: a3-highgpu-8g
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: story-training
spec:
  namespaceSelector: {}
  resourceGroups:
  - coveredResources: [cpu, memory, nvidia.com/gpu]
    flavors:
    - name: story-h100
      resources:
      - {name: cpu, nominalQuota: "10000"}
      - {name: memory, nominalQuota: 100Ti}
      - {name: nvidia.com/gpu, nominalQuota: "96"}
  admissionChecksStrategy:
    admissionChecks:
    - name: story-capacity
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  name: training
spec:
  clusterQueue: story-training
---
apiVersion: batch/v1
kind: Job
metadata:
  name: train-1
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
          requests: {cpu: "96", memory: 768Gi}
          limits: {nvidia.com/gpu: "8"}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: train-2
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
          requests: {cpu: "96", memory: 768Gi}
          limits: {nvidia.com/gpu: "8"}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: train-3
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
          requests: {cpu: "96", memory: 768Gi}
          limits: {nvidia.com/gpu: "8"}
