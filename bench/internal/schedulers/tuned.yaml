# kube-scheduler with the settings that save the most CPU time. It also gets GOGC=400.
percentageOfNodesToScore: 1 # it still looks for at least 100 nodes that fit
parallelism: 1
profiles:
- schedulerName: drover-scheduler
  pluginConfig:
  - name: NodeResourcesFit # as in the chart
    args:
      scoringStrategy:
        type: MostAllocated
        resources: [{name: cpu, weight: 1}, {name: memory, weight: 1}]
  - name: PodTopologySpread # no default constraints, which would also switch off batching
    args:
      defaultingType: List
  - name: InterPodAffinity
    args:
      ignorePreferredTermsOfExistingPods: true
