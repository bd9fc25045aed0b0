# Fields of all pods. The images are only for Linux. The pods prefer nodes that Drover never removes, and that need no autoscaler to be replaced.
nodeSelector:
  kubernetes.io/os: linux
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
        - {key: fleet.lucy.sh/provisioned, operator: DoesNotExist}
