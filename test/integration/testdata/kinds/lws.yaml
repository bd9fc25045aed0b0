# A leader and three workers in one rack.
apiVersion: leaderworkerset.x-k8s.io/v1
kind: LeaderWorkerSet
metadata:
  name: serve
  labels: {kueue.x-k8s.io/queue-name: queue}
spec:
  replicas: 1
  leaderWorkerTemplate:
    size: 4
    leaderTemplate: &pod
      metadata:
        annotations:
          kueue.x-k8s.io/podset-required-topology: topology.kubernetes.io/rack
          kueue.x-k8s.io/podset-group-name: model
      spec:
        schedulerName: drover-scheduler
        containers:
        - {name: main, image: busybox, resources: {limits: {nvidia.com/gpu: "8"}}}
    workerTemplate: *pod
