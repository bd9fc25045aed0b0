# Two Jobs of three pods, each in one rack.
apiVersion: jobset.x-k8s.io/v1alpha2
kind: JobSet
metadata:
  name: train
  labels: {kueue.x-k8s.io/queue-name: queue}
spec:
  replicatedJobs:
  - name: workers
    replicas: 2
    template:
      spec:
        parallelism: 3
        completions: 3
        template:
          metadata:
            annotations:
              kueue.x-k8s.io/podset-slice-required-topology: topology.kubernetes.io/rack
              kueue.x-k8s.io/podset-slice-size: "3"
          spec:
            schedulerName: drover-scheduler
            containers:
            - {name: main, image: busybox, resources: {limits: {nvidia.com/gpu: "8"}}}
