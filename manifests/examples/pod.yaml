# A pod that needs a node with eight GPUs.
apiVersion: v1
kind: Pod
metadata:
  name: trainer
spec:
  schedulerName: drover-scheduler
  tolerations:
  - {key: nvidia.com/gpu, operator: Exists}
  - {key: drover.sh/simulated, operator: Exists} # allows simulated nodes
  containers:
  - name: trainer
    image: registry.k8s.io/pause:3.10
    resources:
      limits: {nvidia.com/gpu: "8"}
