apiVersion: v1
kind: Pod
metadata:
  name: late
  labels: {app: late}
spec:
  schedulerName: drover-scheduler
  nodeSelector: {node.kubernetes.io/instance-type: batch}
  tolerations: [{key: batch, operator: Exists}]
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: localhost/workload:test
    args: [serve]
    resources: {requests: {cpu: 100m, memory: 32Mi}}
