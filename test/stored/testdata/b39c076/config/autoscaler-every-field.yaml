apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: 127.0.0.1:9001
tls: {certFile: /tls/a.crt, keyFile: /tls/a.key, clientCAFile: /tls/ca.crt}
healthProbeBindAddress: "0"
metricsBindAddress: ":9002"
state: file:///data/drover
provider:
  kwok:
    offeringsFile: /config/offerings.yaml
    clusters: [{id: east, kubeconfig: /config/east}, {id: west}]
    launchLatency: 1s
    registerLatency: 2s
    latencyJitter: 0.25
    faults: {loseMachine: 0.1, failLaunch: 0.2, dropEvent: 0.3, duplicateEvent: 0.4, reorderEvent: 0.5}
    seed: 9007199254740993
feed: {debounce: 3s, period: 4s}
policy:
  dryRun: true
  disableReclaim: true
  consolidationDelay: 1m
  maxReclaimsPerMinute: 7
  collapseHold: 2m
  collapseFraction: 0.75
  registrationDeadline: 3m
  settleTime: 4m
  silentAfter: 6m
  passDebounce: 1s
  launchBackoffBase: 2s
  launchBackoffMax: 7m
  failedRetention: 8m
  keptBackoff: 9m
  surveyPeriod: 11m
