apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: ":9443"
tls:
  certFile: /etc/drover-tls/tls.crt
  keyFile: /etc/drover-tls/tls.key
  # Mutual TLS: a caller speaks only for the cluster that its certificate names.
  clientCAFile: /etc/drover-tls/ca.crt
state: file:///var/lib/drover
metricsBindAddress: ":8080"
healthProbeBindAddress: ":8081"
provider:
  kwok:
    offeringsFile: /etc/drover-offerings/offerings.yaml
    clusters:
    # No kubeconfig: the cluster that the autoscaler itself runs in.
    - id: cluster-1
    launchLatency: 5s
    registerLatency: 5s
