# kube-scheduler's configuration with the plugins VNAffinity, in the role schedulers, and CapacityRequest.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection:
  leaderElect: false # all replicas are active: each has its part of the pods and of the nodes
profiles:
- schedulerName: drover-scheduler
  plugins:
    multiPoint:
      enabled:
      - name: VNAffinity
    postFilter:
      enabled:
      - name: VNAffinity # before DefaultPreemption: a pod that fits on another replica's nodes moves on
      - name: CapacityRequest # after DefaultPreemption: asked only where no node of any replica helps
    bind:
      enabled:
      - name: VNAffinity # before DefaultBinder: only who owns the node binds to it
  pluginConfig:
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      schedulers:
        namespace: fleet-system
        watchGroup: drover-scheduler
