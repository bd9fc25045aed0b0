apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-a
  name: pretrain
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "28800"
spec:
  parallelism: 2
  completions: 2
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "25920"]
        resources:
          limits: {nvidia.com/gpu: "8"}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-b
  name: render
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "28800"
spec:
  parallelism: 2
  completions: 2
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "25920"]
        resources:
          limits: {nvidia.com/gpu: "8"}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-c
  name: tune
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "3600"
spec:
  parallelism: 1
  completions: 1
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "3240"]
        resources:
          limits: {nvidia.com/gpu: "8"}
