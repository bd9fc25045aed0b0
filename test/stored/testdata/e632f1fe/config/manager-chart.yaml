apiVersion: config.drover.sh/v1alpha1
kind: ManagerConfiguration
# The cluster's name in the fleet. The manager's certificate has to contain it.
clusterID: "cluster-1" # quoted: an id may be a number
autoscaler:
  address: drover-autoscaler.fleet-system.svc:9443
  tls:
    caFile: /etc/drover-tls/ca.crt
    certFile: /etc/drover-tls/tls.crt
    keyFile: /etc/drover-tls/tls.key
backstop:
  schedulerNames: [drover-scheduler] # no nodes are launched for pods of other schedulers
nodePoolFallback: true # also without karpenter.nodePools.enabled, which may have been true before
metricsBindAddress: ":8443"
healthProbeBindAddress: ":8081"
