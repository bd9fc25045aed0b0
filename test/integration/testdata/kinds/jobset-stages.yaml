# Four pods, and one more when these have succeeded.
apiVersion: jobset.x-k8s.io/v1alpha2
kind: JobSet
metadata:
  name: run
  labels: {kueue.x-k8s.io/queue-name: queue}
spec:
  replicatedJobs:
  - name: train
    template:
      spec:
        parallelism: 4
        completions: 4
        template: &pod
          spec:
            schedulerName: drover-scheduler
            containers:
            - {name: main, image: busybox, resources: {limits: {nvidia.com/gpu: "8"}}}
  - name: eval
    dependsOn: [{name: train, status: Complete}]
    template:
      spec:
        template: *pod
