apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-c
  name: train
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "14400"
spec:
  parallelism: 2
  completions: 2
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "12960"]
        resources:
          limits: {nvidia.com/gpu: "8"}
