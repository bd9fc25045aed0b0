apiVersion: config.drover.sh/v1alpha1
kind: ManagerConfiguration
# The cluster's name in the fleet. The manager's certificate carries the same name.
clusterID: cluster-1
autoscaler:
  address: drover-autoscaler.fleet-system.svc:9443
  tls:
    caFile: /etc/drover-tls/ca.crt
    certFile: /etc/drover-tls/tls.crt
    keyFile: /etc/drover-tls/tls.key
backstop:
  schedulerNames: [drover-scheduler, default-scheduler]
metricsBindAddress: ":8443"
healthProbeBindAddress: ":8081"
