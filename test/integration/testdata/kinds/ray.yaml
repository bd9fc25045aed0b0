# An elastic cluster of a head and two workers.
apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: ray
  labels: {kueue.x-k8s.io/queue-name: queue}
  annotations: {kueue.x-k8s.io/elastic-job: "true"}
spec:
  headGroupSpec:
    rayStartParams: {}
    template: &pod
      spec:
        containers:
        - {name: main, image: ray, resources: {limits: {nvidia.com/gpu: "8"}}}
  workerGroupSpecs:
  - {groupName: workers, replicas: 2, minReplicas: 1, maxReplicas: 20, rayStartParams: {}, template: *pod}
