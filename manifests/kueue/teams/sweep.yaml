apiVersion: batch/v1
kind: Job
metadata:
  generateName: sweep-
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
