apiVersion: config.drover.sh/v1alpha1
kind: CoordinatorConfiguration
namespace: drover
leaderElection: {leaderElect: false, leaseDuration: 30s, renewDeadline: 20s, retryPeriod: 3s}
metricsBindAddress: ":9002"
healthProbeBindAddress: "0"
metricsInsecure: true
backfill: {enabled: false, qps: 1.5, burst: 3, auditPeriod: 2h}
webhook:
  enabled: false
  bindAddress: ":9001"
  certFile: /tls/a.crt
  keyFile: /tls/a.key
  caFile: /tls/ca.crt
