apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: grown-$N
  labels: {outcome: grown}
spec:
  headGroupSpec:
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
  workerGroupSpecs:
  - groupName: small
    replicas: 2
    minReplicas: 0
    maxReplicas: 10
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
---
apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: shrunk-$N
  labels: {outcome: shrunk}
spec:
  headGroupSpec:
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
  workerGroupSpecs:
  - groupName: small
    replicas: 2
    minReplicas: 0
    maxReplicas: 10
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
---
apiVersion: ray.io/v1
kind: RayCluster
metadata:
  name: suspended-$N
  labels: {outcome: suspended}
spec:
  headGroupSpec:
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
  workerGroupSpecs:
  - groupName: small
    replicas: 2
    minReplicas: 0
    maxReplicas: 10
    template:
      spec:
        nodeName: node
        containers:
        - {name: ray, image: ray, resources: {limits: {cpu: "1", memory: 2Gi}}}
