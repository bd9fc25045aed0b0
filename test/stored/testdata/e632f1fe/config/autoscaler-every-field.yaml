apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: 127.0.0.1:9001
tls: {certFile: /tls/a.crt, keyFile: /tls/a.key, clientCAFile: /tls/ca.crt, trustDomain: example.com}
healthProbeBindAddress: "0"
metricsBindAddress: ":9002"
state: s3://drover?region=eu-west-1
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
  disruptionBudgets: [{nodes: 10%}, {nodes: 0, schedule: "0 9 * * 1-5", duration: 8h}]
  limits: [{cluster: east, offering: gpu, machines: 1, cores: 2, costPerHour: 3.5, launchesPerMinute: 4}]
  shares: [{cluster: east, weight: 3, guaranteed: 8, maxPriority: 0}]
  preemption: true
  nodeCostPerHour: 0
  evictionPrice: 0
  preferenceShare: 0.1
  secondNode: true
  replacement: {maxNodes: 2, expireAfter: 720h, unreadyAfter: 12m}
sharding: {enabled: true, watchGroup: autoscalers, namespace: groups, kubeconfig: /config/groups, member: one, address: "one:9443", leaveTimeout: 14s}
dispatchers: [{name: hub, clusters: [east, west]}, {name: all}]
tracing: {endpoint: "collector:4317", samplingRatePerMillion: 100}
