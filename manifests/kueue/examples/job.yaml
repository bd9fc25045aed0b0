# A job with 32 GPUs for the queue in capacity-check.yaml. Kueue starts it when the queue has quota and the fleet has capacity. The admission check adds
# the toleration for the GPU nodes, and the flavor the one for simulated nodes.
apiVersion: batch/v1
kind: Job
metadata:
  namespace: default
  generateName: train-
  labels:
    kueue.x-k8s.io/queue-name: training
spec:
  parallelism: 4
  completions: 4
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: main
        image: busybox
        command: [sleep, "60"]
        resources:
          requests: {cpu: "96", memory: 768Gi}
          limits: {nvidia.com/gpu: "8"}
