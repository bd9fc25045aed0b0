# Namespace of all components. It is created and deleted with the release, unless the release itself is in it (helm install -n).
namespace: fleet-system
# The cluster's name in the fleet. The manager's certificate has to contain it.
clusterID: cluster-1

image:
  registry: "" # to which `make images` has pushed, such as registry.example.com/drover
  tag: latest
  pullPolicy: IfNotPresent

# Fields of every pod's spec: nodeSelector, tolerations, imagePullSecrets, ...
pod: {}

# Each component has `resources` of its container, and `config`: fields of its configuration file that override config/<component>.yaml in
# the chart. docs/configuration.md has all fields.
scheduler:
  enabled: true
  replicas: 2
  resources: {}
  config: {}

# Adds two profiles to the scheduler, which place pods by Virtual Nodes: see docs/vnaffinity.md.
vnaffinity:
  enabled: false

manager:
  enabled: true
  replicas: 2
  sharded: false # all replicas are active; requires the coordinator, see docs/sharding.md
  resources: {}
  config: {}
  # If the autoscaler runs in another cluster:
  # config: {autoscaler: {address: "autoscaler.fleet.example:9443"}}

# Turns on the manager's controllers for Kueue, which has to be installed: see docs/kueue.md.
kueue:
  enabled: false
  # Runs the MultiKueue dispatcher in this cluster, which is the MultiKueue manager: see docs/multikueue.md. It implies `enabled`. The
  # dispatcher is named after clusterID, has the certificate in the Secret drover-dispatcher-tls, and gets its right from an autoscaler of this release.
  dispatcher: false

# The infrastructure autoscaler. A fleet has one, in any cluster.
autoscaler:
  enabled: true
  replicas: 1 # 0 stops it
  sharded: false # several replicas share the clusters; requires the coordinator and a bucket, see docs/fleet.md
  credentials: "" # a Secret with environment variables for the bucket, such as AWS_ACCESS_KEY_ID
  resources: {}
  config: {}
  volumeClaim: {} # spec of the volume claim, such as storageClassName; it cannot be changed later
  # The kinds of nodes that it can launch.
  offerings:
  - name: cpu-general
    instanceType: m6i.8xlarge
    allocatable: {cpu: "32", memory: 128Gi}
    cost: 2.44
    provisioningTime: 10s
    domains:
    - {name: zone-a, stock: 100}
    - {name: zone-b, stock: 100}
    - {name: zone-c, stock: 100}
  - name: gpu-h100
    instanceType: a3-highgpu-8g
    allocatable: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
    taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
    cost: 31.22
    atomic: true
    provisioningTime: 10s
    domains:
    - {name: zone-a/rack-a1, stock: 64}
    - {name: zone-b/rack-b1, stock: 64}

# Launches nodes with the cluster's Karpenter, instead of simulated nodes: see docs/providers.md.
# `drover-autoscaler offerings -o values` writes autoscaler.offerings.
karpenter:
  enabled: false
  nodeClass: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}

# Launches nodes as Machines of Cluster API, instead of simulated nodes. The autoscaler runs in the management cluster: see docs/providers.md.
clusterapi:
  enabled: false
  clusters: [] # such as {id: east, namespace: default, name: east-1}, with namespace and name of the Cluster object

# Assigns objects to the replicas of sharded controllers: see docs/sharding.md.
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
  install: true # an upgrade with false deletes them, unless a previous upgrade had keep: true
  keep: false # when the chart is uninstalled; false also deletes all objects of these kinds, in all namespaces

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
