# Fields of the pods of Helm's hooks. They have to start also if Drover has cordoned all nodes. They prefer nodes that it never removes.
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      preference:
        matchExpressions:
        - {key: fleet.lucy.sh/provisioned, operator: DoesNotExist}
tolerations:
- {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}
- {key: fleet.lucy.sh/reclaiming, operator: Exists}
- {key: fleet.lucy.sh/closed, operator: Exists}
