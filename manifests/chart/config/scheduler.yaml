# kube-scheduler's configuration with Drover's plugins, for pods with schedulerName: drover-scheduler.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection:
  # A pod that waits for a new node needs two requests. At kube-scheduler's default of 50, a burst of pods would wait for this limit.
  qps: 500
  burst: 1000
leaderElection:
  leaderElect: true
  resourceName: drover-scheduler
  resourceNamespace: fleet-system
  leaseDuration: 5s
  renewDeadline: 4s
  retryPeriod: 250ms
profiles:
- schedulerName: drover-scheduler
  plugins:
    queueSort: # the same in all profiles
      disabled:
      - name: PrioritySort
      enabled:
      - name: UntriedFirst # a new leader first tries pods that the last one has not tried
    multiPoint:
      enabled:
      - name: PlannedNodes # reserves new nodes for the pods that they were launched for
        weight: 10 # scores pods with several hard spreads, pods that cannot be moved, second replicas, and all pods if nodes have GPUs
      - name: SharedNodes # respects the nominations of other schedulers
    postFilter:
      enabled:
      - name: SharedNodes # before DefaultPreemption: ends preemption for a pod whose capacity another scheduler's pods have taken
      - name: CapacityRequest # after DefaultPreemption: runs if preemption does not help, or if the pod waits for a new node instead
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
      # Every field is optional; these are the defaults.
      namespaces: [] # all
      qps: 200
      burst: 400
      capacityNamespace: fleet-system
      templateFreshness: 10m
      preferNewNodeFor: 2m # how long a pod waits for a new node instead of preempting a Job or a gang
      rewritePeriod: 10m
      events: true
      shutdownGracePeriod: 5s
  - name: PlannedNodes
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: PlannedNodesArgs
      capacityNamespace: fleet-system
      reservationTime: 1m
  # Pods prefer nodes with many pods, so that others become empty and can be removed. The replicas of a service are still spread.
  - name: NodeResourcesFit
    args:
      scoringStrategy:
        type: MostAllocated
        resources: [{name: cpu, weight: 1}, {name: memory, weight: 1}]
