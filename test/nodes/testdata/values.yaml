# Drover runs on the control plane's node, which has few processors. The policy only shortens waits.
image: {tag: current, pullPolicy: Never}
pod:
  nodeSelector: {node-role.kubernetes.io/control-plane: ""}
  tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
scheduler: {replicas: 1}
manager: {replicas: 1}
kueue: {enabled: true}
autoscaler:
  config:
    policy: {evictionPrice: 0, consolidationDelay: 5s, collapseHold: 5s}
