# Static nodes for the tutorial on three teams.
apiVersion: v1
kind: Node
metadata:
  name: gpu-1
  labels: {kubernetes.io/hostname: gpu-1, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
---
apiVersion: v1
kind: Node
metadata:
  name: gpu-2
  labels: {kubernetes.io/hostname: gpu-2, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
---
apiVersion: v1
kind: Node
metadata:
  name: gpu-3
  labels: {kubernetes.io/hostname: gpu-3, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
---
apiVersion: v1
kind: Node
metadata:
  name: gpu-4
  labels: {kubernetes.io/hostname: gpu-4, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
---
apiVersion: v1
kind: Node
metadata:
  name: gpu-5
  labels: {kubernetes.io/hostname: gpu-5, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
---
apiVersion: v1
kind: Node
metadata:
  name: gpu-6
  labels: {kubernetes.io/hostname: gpu-6, node.kubernetes.io/instance-type: reserved-8g}
  annotations: {kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
  capacity: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8", pods: "110"}
