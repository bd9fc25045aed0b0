# Two Jobs of two pods, each in one rack, and both in one zone.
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
        parallelism: 2
        completions: 2
        template:
          metadata:
            annotations:
              kueue.x-k8s.io/podset-required-topology: topology.kubernetes.io/zone
              kueue.x-k8s.io/podset-slice-required-topology: topology.kubernetes.io/rack
              kueue.x-k8s.io/podset-slice-size: "2"
          spec:
            schedulerName: drover-scheduler
            containers:
            - {name: main, image: busybox, resources: {limits: {nvidia.com/gpu: "8"}}}
