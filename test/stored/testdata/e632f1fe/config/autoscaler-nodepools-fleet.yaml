apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    cluster: hub
    nodePools: {}
    reservations: {cr-0123456789abcdef0: 32, cr-0fedcba9876543210: 0}
    clusters:
    - id: east
      kubeconfig: /config/east
      metricsService: karpenter
      nodePools:
        names: [general, gpu]
        namespace: karpenter
        pricePeriod: 1m
        vmMemoryOverheadPercent: 0
        reservedENIs: 1
        fallback: {namespace: drover, after: 2m}
    - {id: west, kubeconfig: /config/west, nodePools: {fallback: {namespace: fleet-system}}}
    - {id: north, kubeconfig: /config/north}
