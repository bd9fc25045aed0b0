# BenchmarkKubeRay sets the name.
apiVersion: ray.io/v1
kind: RayCluster
metadata: {}
spec:
  headGroupSpec:
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
  workerGroupSpecs:
  - groupName: small
    replicas: 4
    minReplicas: 0
    maxReplicas: 10
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
