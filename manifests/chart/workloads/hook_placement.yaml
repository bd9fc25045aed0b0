# Fields of the pods of Helm's hooks. They have to start also if Drover has cordoned all nodes.
tolerations:
- {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}
- {key: fleet.lucy.sh/reclaiming, operator: Exists}
- {key: fleet.lucy.sh/closed, operator: Exists}
