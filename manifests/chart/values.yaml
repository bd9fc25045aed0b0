# docs/chart-values.md lists all values with their defaults.

# Namespace of all components. The chart creates it, unless the release itself is in it (helm install -n). It stays after an uninstall.
namespace: fleet-system
# The cluster's name in the fleet. The manager's certificate has to contain it.
clusterID: cluster-1

image:
  registry: "" # to which `make images` has pushed, such as registry.example.com/drover
  tag: "" # empty: the tag of the last `make images`
  pullPolicy: IfNotPresent

# Fields of every pod's spec: nodeSelector, tolerations, imagePullSecrets, ...
pod: {}

# Each component has `resources` of its container, and `config`: fields of its configuration file that override config/<component>.yaml in
# the chart. docs/configuration.md has all fields.
scheduler:
  enabled: true # before Kubernetes 1.36 it is left out, and Drover serves the pods of the cluster's kube-scheduler: see docs/install.md
  # Sends new pods to drover-scheduler, without a change to their manifests: None, LabelledNamespaces (with drover.sh/scheduler=true), or
  # AllNamespaces (except those with drover.sh/scheduler=false). See docs/scheduling.md.
  defaultFor: None
  bindingWebhook: true # refuses a binding of another scheduler if the free capacity is taken: see docs/scheduling.md
  allowVersionSkew: false # installs it before 1.36, too, although Kubernetes does not support a scheduler that is newer than the API server
  version: Auto # of Kubernetes that it is built for: 1.36 or 1.37. Auto follows the cluster, but keeps 1.36 for Coscheduling
  featureGates: {} # such as DRAWorkloadResourceClaims: true. Those for PodGroups and DeviceTaintRules are on if the cluster has their API
  replicas: 2
  resources: {}
  config: {}

# Adds the plugin Coscheduling to the scheduler, for gangs with the PodGroups of scheduler-plugins: see docs/gangs.md.
coscheduling:
  enabled: false

# Adds two profiles to the scheduler, which place pods by their shards: see docs/sharding-reference.md.
vnaffinity:
  enabled: false

manager:
  enabled: true
  replicas: 2
  sharded: false # all replicas are active; requires the coordinator, see docs/operations.md
  resources: {}
  config: {}
  # If the autoscaler runs in another cluster:
  # config: {autoscaler: {address: "autoscaler.fleet.example:9443"}}

# Turns on the manager's controllers for Kueue. They start when Kueue is installed: see docs/kueue.md.
kueue:
  enabled: false
  # Installs only these controllers, for a cluster with fixed nodes: no scheduler, no autoscaler and no certificates. It implies `enabled`, and
  # overrides scheduler.enabled and autoscaler.enabled.
  standalone: false
  # Runs the MultiKueue dispatcher in this cluster, which is the MultiKueue manager: see docs/multikueue.md. It implies `enabled`. The
  # dispatcher is named after clusterID, has the certificate in the Secret drover-dispatcher-tls, and gets its right from an autoscaler of this release.
  dispatcher: false

# The infrastructure autoscaler. A fleet has one, in any cluster.
autoscaler:
  enabled: true
  replicas: 1 # 0 stops it
  standby: true # a second pod that takes over; shards have none
  sharded: false # several replicas share the clusters; requires the coordinator and a bucket, see docs/operations.md
  credentials: "" # a Secret with environment variables for the bucket, such as AWS_ACCESS_KEY_ID
  # For access to the bucket without keys: see docs/operations.md.
  serviceAccount:
    annotations: {} # such as eks.amazonaws.com/role-arn
  podLabels: {} # such as azure.workload.identity/use
  resources: {}
  config: {}
  # The kinds of nodes that it can launch, as in config/example-offerings.yaml. Not used with karpenter.nodePools or grpc.address.
  offerings: []

# Without one of the next four providers, Drover launches nothing.

# Launches simulated nodes, on which no container runs. Only pods that tolerate the taint drover.sh/simulated are placed there. The nodes become
# Ready while kwok runs: see docs/install.md. Without autoscaler.offerings, they have the example offerings.
kwok:
  enabled: false

# Launches nodes with the cluster's Karpenter: see docs/providers.md.
karpenter:
  enabled: false
  # Takes over NodePools, for the pods of all schedulers. Drover's own pods then stay off the nodes of NodePools, unless you set
  # pod.affinity.nodeAffinity.
  nodePools:
    enabled: false
    names: [] # of NodePools to take over, besides those with the label fleet.lucy.sh/managed=true
    namespace: kube-system # of Karpenter's pods, whose metrics have prices and availability
    pricePeriod: 15s # how often these metrics are read
    # The same as the settings with these names in Karpenter's chart for AWS.
    vmMemoryOverheadPercent: 0.075
    reservedENIs: 0
    instanceTypes: [] # only for clouds other than AWS, in the form of autoscaler.offerings
  # Further clusters of this autoscaler, such as {id: east}: see docs/karpenter.md#several-clusters. The Secret drover-clusters has their kubeconfigs.
  clusters: []
  reservations: {} # the sizes of the capacity reservations that their NodePools share, such as cr-0123456789abcdef0: 32
  metricsService: karpenter # Karpenter's Service in the further clusters
  # The other values apply without nodePools. `drover-autoscaler offerings -o values` then writes autoscaler.offerings.
  nodeClass: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  startupTaints: [] # that an agent removes from a new node, such as {key: node.cilium.io/agent-not-ready, value: "true", effect: NoExecute}
  # After this time, such as 48h, Karpenter deletes the pods of a terminating node in spite of budgets and do-not-disrupt. Empty: never.
  terminationGracePeriod: ""
  # Keeps pods of drover-scheduler on Drover's nodes, and all others on Karpenter's. It needs Kubernetes 1.36. With false, you have to make sure
  # that no pod fits both an offering and a NodePool.
  fence: true

# Launches nodes as Machines of Cluster API. The autoscaler runs in the management cluster: see docs/providers.md.
clusterapi:
  enabled: false
  clusters: [] # such as {id: east, namespace: default, name: east-1}, with namespace and name of the Cluster object

# Launches nodes with a provider that runs elsewhere, such as drover-provider-command: see docs/own-machines.md. That has the offerings.
grpc:
  address: "" # host:port
  caConfigMap: "" # a ConfigMap whose key ca.crt has the CA of the provider's certificate; empty: Drover's own CA

# Assigns objects to the replicas of sharded controllers: see docs/sharded-controller.md.
coordinator:
  enabled: false
  replicas: 2
  resources: {}
  config: {}

certificates:
  # SelfSigned: drover-certificates issues them. CertManager: cert-manager issues them. None: you create the Secrets, for example with
  # `make certs` for several clusters.
  issuer: SelfSigned
  resources: {}

crds:
  install: true # they stay after an uninstall, and after an upgrade with false

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {} # that your Prometheus selects

# A PrometheusRule with monitoring/alerts.yaml, which Prometheus can also load without its operator: see docs/alerts.md.
alerts:
  enabled: false
  labels: {} # that your Prometheus selects

# ConfigMaps with the dashboards in monitoring/, for the sidecar of Grafana's Helm chart.
dashboards:
  enabled: false
  labels: {grafana_dashboard: "1"} # that the sidecar selects

# OpenTelemetry traces of pods that wait for capacity: see docs/operations.md.
tracing:
  endpoint: "" # host:port of a collector that takes OTLP over gRPC; empty: no traces
  samplingRatePerMillion: 10000 # of the pods: 1%
