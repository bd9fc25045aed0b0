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
reclaim: {maxConcurrentDrains: 3, settleTime: 4s, evictionRetry: 6s, drainDeadline: 7m, retryPeriod: 8s}
backstop: {enabled: false, schedulerNames: [other], namespaces: [batch], qps: 1.5, burst: 9, delay: 11s}
kueue: {enabled: true, provisionTimeout: 12m, bookingTTL: 13m}
sharding: {enabled: true, watchGroup: managers, namespace: groups, leaveTimeout: 14s}
rollUp:
  debounce: 1s
  period: 2s
  timeout: 3s
  acknowledgeConcurrency: 4
