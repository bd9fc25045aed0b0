# The kinds of Karpenter 1.15 and its provider for AWS. outlines.go explains the form.
karpenter.sh/v1 NodePool:
  disruption: {budgets: [{duration, nodes, reasons, schedule}], consolidateAfter, consolidationPolicy}
  limits: ResourceList
  replicas:
  template:
    metadata: {annotations, labels}
    spec:
      expireAfter:
      nodeClassRef: {group, kind, name}
      requirements: [{key, minValues, operator, values}]
      startupTaints: [Taint]
      taints: [Taint]
      terminationGracePeriod:
  weight:

karpenter.sh/v1alpha1 NodeOverlay: {capacity: ResourceList, price, priceAdjustment, requirements: [{key, operator, values}], weight}

karpenter.k8s.aws/v1 EC2NodeClass:
  amiFamily:
  amiSelectorTerms: [{alias, id, name, owner, ssmParameter, tags}]
  associatePublicIPAddress:
  blockDeviceMappings:
  - deviceName:
    ebs: {deleteOnTermination, encrypted, iops, kmsKeyID, snapshotID, throughput, volumeInitializationRate, volumeSize: Quantity, volumeType}
    rootVolume:
  capacityReservationSelectorTerms: [{id, instanceMatchCriteria, ownerID, tags}]
  connectionTracking: {tcpEstablishedTimeout, udpStreamTimeout, udpTimeout}
  context:
  cpuOptions: {nestedVirtualization}
  detailedMonitoring:
  enclaveOptions: {enabled}
  instanceProfile:
  instanceStorePolicy:
  ipPrefixCount:
  kubelet: KubeletConfiguration
  metadataOptions: {httpEndpoint, httpProtocolIPv6, httpPutResponseHopLimit, httpTokens}
  networkInterfaces: [{deviceIndex, interfaceType, networkCardIndex}]
  placementGroupSelector: {id, name}
  role:
  securityGroupSelectorTerms: [{id, name, tags}]
  subnetSelectorTerms: [{id, tags}]
  tags:
  userData:

karpenter.sh/v1 NodeClaim:
karpenter.sh/v1beta1 NodeClaim:
karpenter.sh/v1beta1 NodePool:
karpenter.sh/v1alpha5 Machine:
karpenter.sh/v1alpha5 Provisioner:
karpenter.k8s.aws/v1beta1 EC2NodeClass:
karpenter.k8s.aws/v1alpha1 AWSNodeTemplate:
