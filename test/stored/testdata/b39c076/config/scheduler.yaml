# kube-scheduler's configuration with the plugin CapacityRequest, for pods with schedulerName: drover-scheduler.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection:
  leaderElect: true
  resourceName: drover-scheduler
  resourceNamespace: fleet-system
profiles:
- schedulerName: drover-scheduler
  plugins:
    postFilter:
      enabled:
      - name: CapacityRequest # after DefaultPreemption: asked only where preemption cannot help
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
      # Every field is optional; these are the defaults.
      namespaces: [] # all
      qps: 200
      burst: 400
      demand: Total
      capacityNamespace: fleet-system
      templateFreshness: 10m
      rewritePeriod: 10m
      events: true
      shutdownGracePeriod: 5s
