# More profiles of drover-scheduler, with the plugin VNAffinity. They lack PlannedNodes, because the plans of nodes do not consider Virtual
# Nodes.

# Members of WatchGroups: pods with the label loadbalance.k8s.io/watch-group.
- schedulerName: drover-members
  percentageOfNodesToScore: 100 # a sample of the nodes may lack the best domain
  plugins: &vnaffinity
    queueSort:
      disabled:
      - name: PrioritySort
      enabled:
      - name: UntriedFirst
    multiPoint:
      enabled:
      - name: SharedNodes
    preFilter:
      enabled:
      - name: VNAffinity
    filter:
      enabled:
      - name: VNAffinity
    postFilter:
      enabled:
      - name: SharedNodes
      - name: CapacityRequest
    preScore:
      enabled:
      - name: VNAffinity
    score:
      enabled:
      - name: VNAffinity
        weight: 20 # usually more than all other plugins together
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
      capacityNamespace: fleet-system
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      members:
        topologyKeys: [topology.kubernetes.io/zone, kubernetes.io/hostname]
        # A hard limit, for groups of at least five members in at least three zones:
        # maxShareLostPerDomain: {topology.kubernetes.io/zone: 0.4}
# Pods with loadbalance.k8s.io/vn or loadbalance.k8s.io/hash-key.
- schedulerName: drover-objects
  percentageOfNodesToScore: 100
  plugins: *vnaffinity
  pluginConfig:
  - name: CapacityRequest
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: CapacityRequestArgs
      capacityNamespace: fleet-system
  - name: VNAffinity
    args:
      apiVersion: config.drover.sh/v1alpha1
      kind: VNAffinityArgs
      objects:
        # To place pods near the members of a WatchGroup, set mode: Owners, namespace and watchGroup.
        mode: Domains
        topologyKey: topology.kubernetes.io/zone
        virtualNodes: 1000
        loadFactor: 1.25
        minLoad: 10
