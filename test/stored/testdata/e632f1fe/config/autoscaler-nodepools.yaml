apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    cluster: east
    nodePools:
      names: [general, gpu]
      namespace: karpenter
      pricePeriod: 1m
      vmMemoryOverheadPercent: 0
      reservedENIs: 1
      fallback: {namespace: drover, after: 2m}
