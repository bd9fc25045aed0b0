# Six nodes, three in each rack.
apiVersion: trainer.kubeflow.org/v1alpha1
kind: TrainingRuntime
metadata:
  name: racks
spec:
  mlPolicy: {numNodes: 1}
  template:
    spec:
      replicatedJobs:
      - name: node
        template:
          metadata:
            labels: {trainer.kubeflow.org/trainjob-ancestor-step: trainer}
          spec:
            template:
              metadata:
                annotations:
                  kueue.x-k8s.io/podset-slice-required-topology: topology.kubernetes.io/rack
                  kueue.x-k8s.io/podset-slice-size: "3"
              spec:
                containers:
                - {name: node, image: torch, resources: {limits: {nvidia.com/gpu: "8"}}}
---
apiVersion: trainer.kubeflow.org/v1alpha1
kind: TrainJob
metadata:
  name: train
  labels: {kueue.x-k8s.io/queue-name: queue}
spec:
  runtimeRef: {kind: TrainingRuntime, name: racks}
  trainer: {numNodes: 6}
