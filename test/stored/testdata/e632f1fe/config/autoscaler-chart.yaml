apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: ":9443"
tls:
  certFile: /etc/drover-tls/tls.crt
  keyFile: /etc/drover-tls/tls.key
  # With mutual TLS, a client can act only as the cluster in its certificate.
  clientCAFile: /etc/drover-tls/ca.crt
state: file:///var/lib/drover
metricsBindAddress: ":8080"
healthProbeBindAddress: ":8081"
provider:
  kwok:
    offeringsFile: /etc/drover-offerings/offerings.yaml
    clusters:
    # Without a kubeconfig it is the autoscaler's own cluster.
    - id: "cluster-1"
    launchLatency: 5s
    registerLatency: 5s
