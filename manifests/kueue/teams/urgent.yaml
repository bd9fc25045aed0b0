apiVersion: batch/v1
kind: Job
metadata:
  namespace: team-a
  name: hotfix
  labels:
    kueue.x-k8s.io/queue-name: gpus
    kueue.x-k8s.io/max-exec-time-seconds: "1800"
    kueue.x-k8s.io/priority-class: urgent
spec:
  parallelism: 2
  completions: 2
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "1620"]
        resources:
          limits: {nvidia.com/gpu: "8"}
