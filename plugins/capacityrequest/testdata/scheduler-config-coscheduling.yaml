# The same with gangs by Coscheduling. It needs the CustomResourceDefinition podgroups.scheduling.x-k8s.io: until that exists,
# the scheduler waits for it and schedules nothing.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection:
  qps: 500
  burst: 1000
leaderElection:
  leaderElect: true
  resourceName: drover-scheduler
  resourceNamespace: fleet-system
profiles:
- schedulerName: drover-scheduler
  plugins:
    queueSort:
      disabled:
      - name: "*"
      enabled:
      - name: Coscheduling
    preFilter:
      enabled:
      - name: Coscheduling
    postFilter:
      # CapacityRequest looks at members that wait on nodes before Coscheduling takes them back.
      enabled:
      - name: CapacityRequest
      - name: Coscheduling
    permit:
      enabled:
      - name: Coscheduling
    reserve:
      enabled:
      - name: Coscheduling
  pluginConfig:
  - name: Coscheduling
    args:
      permitWaitingTimeSeconds: 60
      podGroupBackoffSeconds: 5
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
