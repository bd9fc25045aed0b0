# A static node. Drover never drains or deletes it.
apiVersion: v1
kind: Node
metadata:
  name: system-1
  labels: {kubernetes.io/hostname: system-1}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  capacity: {cpu: "4", memory: 16Gi, pods: "110"}
