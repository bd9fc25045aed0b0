apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
webhook:
  bindAddress: ":9443"
  certFile: /etc/drover-tls/tls.crt
  keyFile: /etc/drover-tls/tls.key
  caFile: /etc/drover-tls/ca.crt
  register: true
backfill:
  qps: 100
metricsBindAddress: ":8443"
healthProbeBindAddress: ":8081"
