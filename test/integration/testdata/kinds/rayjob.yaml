# A head without GPUs, and four workers that leave too few CPUs for it. KubeRay adds a pod that submits the job.
apiVersion: ray.io/v1
kind: RayJob
metadata:
  name: train
  labels: {kueue.x-k8s.io/queue-name: queue}
spec:
  entrypoint: python train.py
  shutdownAfterJobFinishes: true
  submitterPodTemplate:
    spec:
      schedulerName: drover-scheduler
      restartPolicy: Never
      containers:
      - {name: main, image: ray, resources: {requests: {cpu: 500m}}}
  rayClusterSpec:
    headGroupSpec:
      rayStartParams: {}
      template:
        spec:
          schedulerName: drover-scheduler
          containers:
          - {name: main, image: ray, resources: {requests: {cpu: "8"}}}
    workerGroupSpecs:
    - groupName: workers
      replicas: 4
      minReplicas: 4
      maxReplicas: 4
      rayStartParams: {}
      template:
        spec:
          schedulerName: drover-scheduler
          containers:
          - {name: main, image: ray, resources: {requests: {cpu: "60"}, limits: {nvidia.com/gpu: "8"}}}
