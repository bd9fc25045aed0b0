apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: domains
  pluginConfig:
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      objects: {mode: Domains, topologyKey: rack, virtualNodes: 64, nodeSelector: {pool: a}, loadFactor: 1.5, minLoad: 0}
- schedulerName: owners
  pluginConfig:
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      members: {topologyKeys: [rack], maxShareLostPerDomain: {rack: 0.4}}
      objects: {mode: Owners, namespace: groups, watchGroup: parents}
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
      namespaces: [batch]
      qps: 1.5
      burst: 3
      demand: RequestsOnly
      capacityNamespace: drover
      templateFreshness: 1m
      rewritePeriod: 2m
      events: false
      shutdownGracePeriod: 0s
      tracing: {endpoint: "collector:4317", samplingRatePerMillion: 100}
  - name: PlannedNodes
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: PlannedNodesArgs
      capacityNamespace: drover
      reservationTime: 2m
