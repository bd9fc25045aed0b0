# Fields of all pods where Drover takes over NodePools. If Drover ran on a node of such a pool and lost it, nobody would launch the next one.
# So its pods run where Karpenter's do.
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
      - matchExpressions:
        - {key: karpenter.sh/nodepool, operator: DoesNotExist}
tolerations:
- {key: CriticalAddonsOnly, operator: Exists}
