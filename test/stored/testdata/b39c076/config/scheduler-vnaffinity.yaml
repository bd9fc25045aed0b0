# kube-scheduler's configuration with the plugins CapacityRequest and VNAffinity. A pod chooses by its schedulerName.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection:
  leaderElect: true
  resourceName: drover-scheduler
  resourceNamespace: fleet-system
profiles:
# Pods that have nothing to do with Virtual Nodes.
- schedulerName: drover-scheduler
  plugins:
    postFilter:
      enabled:
      - name: CapacityRequest
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
# Members of WatchGroups: pods with the label loadbalance.k8s.io/watch-group.
- schedulerName: drover-members
  percentageOfNodesToScore: 100 # the best domain may be among the nodes that a sample leaves out
  plugins: &vnaffinity
    preFilter:
      enabled:
      - name: VNAffinity
    filter:
      enabled:
      - name: VNAffinity
    postFilter:
      enabled:
      - name: CapacityRequest
    preScore:
      enabled:
      - name: VNAffinity
    score:
      enabled:
      - name: VNAffinity
        weight: 20 # above what all other plugins can say together in most cases, see docs/vnaffinity.md
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      members:
        topologyKeys: [topology.kubernetes.io/zone, kubernetes.io/hostname]
        # A hard limit, for groups of at least five members in at least three zones:
        # maxShareLostPerDomain: {topology.kubernetes.io/zone: 0.4}
# Pods that carry loadbalance.k8s.io/vn or a loadbalance.k8s.io/hash-key.
- schedulerName: drover-objects
  percentageOfNodesToScore: 100
  plugins: *vnaffinity
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      objects:
        # Near the members of one WatchGroup instead: mode: Owners, with its namespace and watchGroup.
        mode: Domains
        topologyKey: topology.kubernetes.io/zone
        virtualNodes: 1000
        loadFactor: 1.25
        minLoad: 10
