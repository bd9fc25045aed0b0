apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: drover-control-plane
  restartPolicy: Never
  containers: [{name: main, image: "localhost/workload:test", args: [ask, web, model]}]
