apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    cluster: east
    nodePools: {fallback: {namespace: fleet-system}}
state: kubernetes://fleet-system/autoscaler
standby:
  enabled: true
  lease: autoscalers
  namespace: leases
  kubeconfig: /config/leases
  address: "one:9443"
  leaseDuration: 30s
  renewDeadline: 20s
  retryPeriod: 3s
