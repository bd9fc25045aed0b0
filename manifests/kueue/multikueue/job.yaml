# A gang of 4 nodes in one rack, for the queue in manager.yaml. Create it on the manager cluster. Its pods run in a worker.
apiVersion: batch/v1
kind: Job
metadata:
  name: train
  labels:
    kueue.x-k8s.io/queue-name: training
spec:
  suspend: true
  parallelism: 4
  completions: 4
  template:
    metadata:
      labels: {app: train}
    spec:
      schedulerName: drover-scheduler
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      tolerations: [{key: nvidia.com/gpu, operator: Exists}]
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: topology.kubernetes.io/rack
            labelSelector: {matchLabels: {app: train}}
      containers:
      - name: main
        image: busybox
        command: [sleep, "60"]
        resources:
          requests: {cpu: "96", memory: 768Gi}
          limits: {nvidia.com/gpu: "8"}
