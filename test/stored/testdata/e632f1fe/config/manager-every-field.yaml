apiVersion: config.drover.sh/v1alpha1
kind: ManagerConfiguration
clusterID: east
namespace: drover
leaderElection: {leaderElect: false, leaseDuration: 30s, renewDeadline: 20s, retryPeriod: 3s}
metricsBindAddress: ":9002"
healthProbeBindAddress: "0"
metricsInsecure: true
demand: RequestsOnly
autoscaler:
  address: autoscaler.example.com:9443
  tls: {caFile: /tls/ca.crt, certFile: /tls/a.crt, keyFile: /tls/a.key, serverName: autoscaler}
  backoffBase: 1s
  backoffMax: 1m
reclaim: {maxConcurrentDrains: 3, settleTime: 4s, evictionRetry: 6s, drainDeadline: 7m, retryPeriod: 8s, deletionCostQPS: 0}
backstop: {enabled: false, schedulerNames: [other], namespaces: [batch], qps: 1.5, burst: 9, delay: 11s}
kueue:
  enabled: true
  provisionTimeout: 12m
  bookingTTL: 13m
  dispatcher:
    enabled: true
    tls: {caFile: /tls/ca.crt, certFile: /tls/b.crt, keyFile: /tls/b.key, serverName: autoscaler}
    collectAfter: 0s
    startTimeout: 16m
sharding: {enabled: true, watchGroup: managers, namespace: groups, leaveTimeout: 14s}
rollUp:
  debounce: 1s
  period: 2s
  timeout: 3s
  acknowledgeConcurrency: 4
  burstDelay: 0s
nominations: {schedulerNames: [], qps: 2.5}
tracing: {endpoint: "collector:4317", samplingRatePerMillion: 100}
nodePoolFallback: true
