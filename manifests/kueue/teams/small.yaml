apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-c
  name: long
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "7200"
spec:
  parallelism: 1
  completions: 1
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "6480"]
        resources:
          limits: {nvidia.com/gpu: "8"}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-c
  name: short
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "600"
spec:
  parallelism: 1
  completions: 1
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "540"]
        resources:
          limits: {nvidia.com/gpu: "8"}
