apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: ":9443"
tls:
  certFile: /etc/drover-tls/tls.crt
  keyFile: /etc/drover-tls/tls.key
  # With mutual TLS, a client can act only as the cluster in its certificate.
  clientCAFile: /etc/drover-tls/ca.crt
state: kubernetes://fleet-system/autoscaler
standby:
  enabled: true
metricsBindAddress: ":8080"
healthProbeBindAddress: ":8081"
provider:
  none:
    offeringsFile: /etc/drover-offerings/offerings.yaml
