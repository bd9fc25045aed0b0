apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    cluster: east
    nodePools: {}
state: kubernetes://fleet-system/autoscaler
previousState: file:///var/lib/drover
