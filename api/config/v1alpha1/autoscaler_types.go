package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// AutoscalerConfiguration configures cmd/autoscaler, the reference infrastructure autoscaler.
//
// +kubebuilder:object:root=true
type AutoscalerConfiguration struct {
	metav1.TypeMeta `json:",inline"`

	// ListenAddress of the gRPC server. Default :9443.
	ListenAddress string    `json:"listenAddress,omitempty"`
	TLS           ServerTLS `json:"tls,omitempty"`
	// HealthProbeBindAddress and MetricsBindAddress are host:port; "0" turns one off. Defaults :8081 and :8080. In a pod, metrics are served
	// with TLS, to clients that the API server authorizes. Outside a pod, they are served only with MetricsInsecure.
	HealthProbeBindAddress string `json:"healthProbeBindAddress,omitempty"`
	MetricsBindAddress     string `json:"metricsBindAddress,omitempty"`
	// MetricsInsecure serves metrics without TLS and without authentication.
	MetricsInsecure bool `json:"metricsInsecure,omitempty"`
	// EnableProfiling serves Go's profiles under /debug/pprof/, at the address of the metrics and with the same protection.
	EnableProfiling bool `json:"enableProfiling,omitempty"`

	// State is a gocloud.dev/blob URL, or kubernetes://<namespace>/<name> for the API server. Machines and the last demand reports are stored
	// there. Default file:///var/lib/drover.
	State string `json:"state,omitempty"`
	// PreviousState is a URL like State. At its start, the autoscaler moves the state from there to State. Default: none.
	PreviousState string `json:"previousState,omitempty"`
	// Standby lets several replicas elect one that serves all clusters.
	Standby AutoscalerStandby `json:"standby,omitzero"`
	// Sharding lets several replicas share the clusters.
	Sharding AutoscalerSharding `json:"sharding,omitempty"`

	Provider ProviderConfig `json:"provider"`
	Policy   PolicyConfig   `json:"policy,omitempty"`
	Feed     FeedConfig     `json:"feed,omitempty"`
	// Tracing continues the managers' traces. Default: off.
	Tracing *TracingConfig `json:"tracing,omitempty"`
	// Dispatchers may ask what clusters can carry, and reserve stock for them. Default: none.
	Dispatchers []DispatcherRight `json:"dispatchers,omitempty"`
}

// DispatcherRight is the right of a MultiKueue dispatcher.
type DispatcherRight struct {
	// Name is in the URI SAN of its certificate: spiffe://<trustDomain>/dispatcher/<name>. Required.
	Name string `json:"name"`
	// Clusters are the ids of the clusters that the right is for. Default: all.
	Clusters []string `json:"clusters,omitempty"`
}

// AutoscalerSharding makes the replicas members of a WatchGroup, which divides the clusters among them. It requires a state in object storage
// or in the API server.
type AutoscalerSharding struct {
	// Enabled requires the WatchGroup and the coordinator. Default false: one replica serves all clusters.
	Enabled bool `json:"enabled,omitempty"`
	// WatchGroup is the group's name. Default drover-autoscaler.
	WatchGroup string `json:"watchGroup,omitempty"`
	// Namespace of the group. Default: the Pod's namespace.
	Namespace string `json:"namespace,omitempty"`
	// Kubeconfig file of the cluster with the group; empty: the in-cluster configuration.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Member is the replica's name in the group. Default: the Pod's name.
	Member string `json:"member,omitempty"`
	// Address is the host:port at which other replicas reach this one. Default: $POD_IP and the port of listenAddress.
	Address string `json:"address,omitempty"`
	// LeaveTimeout is how long a stopping replica continues to serve its clusters while others take them over. Default 10s.
	LeaveTimeout *metav1.Duration `json:"leaveTimeout,omitempty"`
}

// AutoscalerStandby makes the replicas elect a leader with a Lease. The others forward calls to it. It requires a state in the API server or
// in object storage.
type AutoscalerStandby struct {
	// Enabled turns the election on. Default false.
	Enabled bool `json:"enabled,omitempty"`
	// Lease is the name of the Lease. Default drover-autoscaler.
	Lease string `json:"lease,omitempty"`
	// Namespace of the Lease. Default: the Pod's namespace.
	Namespace string `json:"namespace,omitempty"`
	// Kubeconfig file of the cluster with the Lease; empty: the in-cluster configuration.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Address is the host:port at which other replicas reach this one. Default: $POD_IP and the port of listenAddress.
	Address string `json:"address,omitempty"`
	// LeaseDuration is how long after the last renewal a standby takes over. Default 15s.
	LeaseDuration *metav1.Duration `json:"leaseDuration,omitempty"`
	// RenewDeadline is how long the leader tries to renew the Lease before it ends. Default 10s.
	RenewDeadline *metav1.Duration `json:"renewDeadline,omitempty"`
	// RetryPeriod is how often the Lease is renewed or read. Default 2s.
	RetryPeriod *metav1.Duration `json:"retryPeriod,omitempty"`
}

// FeedConfig configures when the autoscaler sends its status stream to a cluster.
type FeedConfig struct {
	// Debounce is how long changes are collected before a message is sent. Default 100ms.
	Debounce *metav1.Duration `json:"debounce,omitempty"`
	// Period is how often a message is sent without a change. Default 10s.
	Period *metav1.Duration `json:"period,omitempty"`
}

// ProviderConfig selects what launches nodes. Exactly one field has to be set.
type ProviderConfig struct {
	KWOK *KWOKProvider `json:"kwok,omitempty"`
	// Karpenter launches the nodes of each cluster with that cluster's Karpenter.
	Karpenter *KarpenterProvider `json:"karpenter,omitempty"`
	// ClusterAPI launches nodes for the workload clusters of one management cluster.
	ClusterAPI *ClusterAPIProvider `json:"clusterapi,omitempty"`
	// GRPC is a provider of your own.
	GRPC *GRPCProvider `json:"grpc,omitempty"`
	// None launches nothing. Machines that are in the state stay as they are, until their provider is configured again.
	None *NoProvider `json:"none,omitempty"`
}

// NoProvider makes the autoscaler plan as in a dry run.
type NoProvider struct {
	// OfferingsFile is a YAML file of kind OfferingList; it is read again when it changes. The list may be empty. Default: no offerings.
	OfferingsFile string `json:"offeringsFile,omitempty"`
}

// KarpenterProvider creates a NodeClaim for each machine.
type KarpenterProvider struct {
	// Cluster is the id of the cluster. With clusters it is optional.
	Cluster string `json:"cluster"`
	// Kubeconfig file; empty: the in-cluster configuration.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Clusters are further clusters. All share the stock of the offerings file, or of the reservations that their NodePools select.
	Clusters []KarpenterCluster `json:"clusters,omitempty"`
	// Reservations has the number of machines in capacity reservations, by their id. It needs clusters and nodePools. Karpenter does not
	// publish these numbers. Default: they are learned from refused launches.
	Reservations map[string]int32 `json:"reservations,omitempty"`
	// OfferingsFile is a YAML file of kind OfferingList; it is read again when it changes. `drover-autoscaler offerings` writes it. With
	// nodePools it is optional, and lists the instance types of clouds other than AWS.
	OfferingsFile string `json:"offeringsFile"`
	// NodePools makes Karpenter's NodePools the source of the offerings. They then also have the node class, the startup taints and the grace period.
	NodePools *KarpenterNodePools `json:"nodePools,omitempty"`
	// NodeClass has the nodes' image, network and permissions. When it changes, machines are replaced, a few at a time.
	NodeClass NodeClassReference `json:"nodeClass"`
	// StartupTaints of a new node are removed by an agent on the node, such as a network plugin.
	StartupTaints []corev1.Taint `json:"startupTaints,omitempty"`
	// TerminationGracePeriod is how long Karpenter waits for the pods of a node that it terminates. After it, Karpenter deletes them in
	// spite of PodDisruptionBudgets and the annotation karpenter.sh/do-not-disrupt. Default 0: there is no limit.
	TerminationGracePeriod *metav1.Duration `json:"terminationGracePeriod,omitempty"`
}

// KarpenterCluster is a further cluster of a KarpenterProvider.
type KarpenterCluster struct {
	// ID of the cluster in the fleet.
	ID string `json:"id"`
	// Kubeconfig file. It is read again while the cluster cannot be reached. Required.
	Kubeconfig string `json:"kubeconfig"`
	// MetricsService is Karpenter's Service, from which the cluster's API server gets the prices for NodePools. Default: the autoscaler
	// connects to Karpenter's pods itself.
	MetricsService string `json:"metricsService,omitempty"`
	// NodePools, NodeClass and StartupTaints replace the provider's fields for this cluster. Either all clusters use NodePools, or none.
	NodePools     *KarpenterNodePools `json:"nodePools,omitempty"`
	NodeClass     *NodeClassReference `json:"nodeClass,omitempty"`
	StartupTaints []corev1.Taint      `json:"startupTaints,omitempty"`
}

// KarpenterNodePools selects the NodePools that the autoscaler takes over, and describes the cluster's Karpenter.
type KarpenterNodePools struct {
	// Names of NodePools to take over, besides those with the label fleet.lucy.sh/managed=true. The label with the value false overrides it.
	Names []string `json:"names,omitempty"`
	// Namespace of Karpenter's pods. Prices and availability are read from their metrics. Default kube-system.
	Namespace string `json:"namespace,omitempty"`
	// PricePeriod is how often these metrics are read. Default 15s.
	PricePeriod *metav1.Duration `json:"pricePeriod,omitempty"`
	// VMMemoryOverheadPercent and ReservedENIs are the settings of Karpenter on AWS with these names. Defaults 0.075 and 0.
	VMMemoryOverheadPercent *float64 `json:"vmMemoryOverheadPercent,omitempty"`
	ReservedENIs            int32    `json:"reservedENIs,omitempty"`
	// Fallback lets Karpenter launch nodes while the autoscaler or the manager is away. The manager needs nodePoolFallback. Default: off.
	Fallback *KarpenterFallback `json:"fallback,omitempty"`
}

// KarpenterFallback configures the Lease drover-nodepools, which the autoscaler renews while it stores the manager's demand reports.
type KarpenterFallback struct {
	// Namespace of the Lease, which is that of the manager. Required.
	Namespace string `json:"namespace"`
	// After is the duration of the Lease. It should be at least three times the manager's rollUp.period. Default 1m, at least 10s.
	After *metav1.Duration `json:"after,omitempty"`
}

// NodeClassReference names a node class of Karpenter's cloud provider, such as an EC2NodeClass.
type NodeClassReference struct {
	Group string `json:"group"`
	Kind  string `json:"kind"`
	Name  string `json:"name"`
}

// ClusterAPIProvider creates a Cluster API Machine for each machine.
type ClusterAPIProvider struct {
	// Kubeconfig file of the management cluster; empty: the in-cluster configuration.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// OfferingsFile is a YAML file of kind OfferingList; it is read again when it changes.
	OfferingsFile string `json:"offeringsFile"`
	// Clusters are the workload clusters. A cluster that is not listed gets no nodes.
	Clusters []ClusterAPICluster `json:"clusters"`
}

// ClusterAPICluster is a workload cluster.
type ClusterAPICluster struct {
	// ID of the cluster in the fleet.
	ID string `json:"id"`
	// Namespace and Name of its Cluster object. Name defaults to ID.
	Namespace string `json:"namespace"`
	Name      string `json:"name,omitempty"`
}

// GRPCProvider is a server that implements api/rpc/provider/v1alpha1/provider.proto.
type GRPCProvider struct {
	// Address is a gRPC target, for example provider.fleet-system.svc:9444. Required.
	Address string `json:"address"`
	// TLS has the autoscaler's client certificate. A provider accepts no other client.
	TLS ClientTLS `json:"tls,omitempty"`
}

// KWOKProvider simulates a cloud: a machine is a Node object whose status kwok updates.
type KWOKProvider struct {
	// OfferingsFile is a YAML file of kind OfferingList; it is read again when it changes.
	OfferingsFile string `json:"offeringsFile"`
	// Clusters are those that get nodes.
	Clusters []KWOKCluster `json:"clusters"`
	// LaunchLatency passes before the machine exists, then RegisterLatency before its Node registers. Defaults 0.
	LaunchLatency   *metav1.Duration `json:"launchLatency,omitempty"`
	RegisterLatency *metav1.Duration `json:"registerLatency,omitempty"`
	// LatencyJitter multiplies each latency by a factor between 1 and 1+LatencyJitter. Default 0.
	LatencyJitter float64    `json:"latencyJitter,omitempty"`
	Faults        KWOKFaults `json:"faults,omitempty"`
	// Seed makes latency and faults reproducible. 0: chosen at start.
	Seed int64 `json:"seed,omitempty"`
}

// KWOKCluster is a cluster in which the kwok provider creates nodes.
type KWOKCluster struct {
	ID string `json:"id"`
	// Kubeconfig file; empty: the in-cluster configuration.
	Kubeconfig string `json:"kubeconfig,omitempty"`
}

// KWOKFaults are the probabilities, between 0 and 1, that a launch or its completion event is faulty.
type KWOKFaults struct {
	// LoseMachine: the machine is launched, but its Node never registers.
	LoseMachine    float64 `json:"loseMachine,omitempty"`
	FailLaunch     float64 `json:"failLaunch,omitempty"`
	DropEvent      float64 `json:"dropEvent,omitempty"`
	DuplicateEvent float64 `json:"duplicateEvent,omitempty"`
	ReorderEvent   float64 `json:"reorderEvent,omitempty"`
}

// PolicyConfig limits what the autoscaler launches and removes.
type PolicyConfig struct {
	// DryRun makes plans, but neither launches nor removes machines.
	DryRun bool `json:"dryRun,omitempty"`
	// DisableReclaim stops all removals of machines.
	DisableReclaim bool `json:"disableReclaim,omitempty"`
	// ConsolidationDelay is how long a machine has to be surplus before it is removed. Default 30s.
	ConsolidationDelay *metav1.Duration `json:"consolidationDelay,omitempty"`
	// MaxReclaimsPerMinute caps removals per cluster per minute. Default 100.
	MaxReclaimsPerMinute int32 `json:"maxReclaimsPerMinute,omitempty"`
	// DisruptionBudgets limit how many machines of a cluster are removed at the same time. Every active budget applies. Default: 10%
	// of the machines with pods, rounded up, and any number of empty ones.
	DisruptionBudgets []DisruptionBudget `json:"disruptionBudgets,omitempty"`
	// Limits restrict launches. Every limit that matches a launch applies. Without a limit of launchesPerMinute for all clusters and offerings,
	// the default is 1,000 for each cluster.
	Limits []Limit `json:"limits,omitempty"`
	// Shares divide scarce offerings unequally among clusters.
	Shares []Share `json:"shares,omitempty"`
	// Preemption takes machines from other clusters for a cluster that is short of them, if all their pods have a lower priority, or the same one
	// while it is below its guaranteed number and they are above theirs. Their managers drain them, within PodDisruptionBudgets. Default false.
	Preemption bool `json:"preemption,omitempty"`
	// NodeCostPerHour is the cost of a node beyond its price: DaemonSets, addresses, image pulls. A higher value leads to fewer, larger nodes.
	// Default: the price of one core. That is the lowest among the offerings, but at least two thirds of their lower quartile.
	NodeCostPerHour *float64 `json:"nodeCostPerHour,omitempty"`
	// EvictionPrice is what the eviction of one pod counts as, in the currency of the offerings. Pods are moved only if the saving pays for that
	// in the time for which it is likely to last. A higher value leads to fewer evictions and a higher bill. Also with 0, a consolidation has to save at
	// least a tenth of the price of the nodes that go.
	// Default: the price of one core, as above, for one hour.
	EvictionPrice *float64 `json:"evictionPrice,omitempty"`
	// PreferenceShare is how much more a node may cost if it matches the pods' preferred node affinity. Default 0.05, which is 5%. With 0 the
	// preference decides only between nodes of the same price. A preference for on-demand nodes counts at any price.
	PreferenceShare *float64 `json:"preferenceShare,omitempty"`
	// SecondNode starts a new service with a spread or a preferred anti-affinity by host name on at least two nodes, at any price. The chart
	// sets it for NodePools, as Karpenter does that.
	SecondNode bool `json:"secondNode,omitempty"`
	// CollapseHold is how long no machine is removed after a demand report has lost more than CollapseFraction of the demand. Defaults 1m and 0.5.
	// Launches are not delayed.
	CollapseHold     *metav1.Duration `json:"collapseHold,omitempty"`
	CollapseFraction float64          `json:"collapseFraction,omitempty"`
	// RegistrationDeadline is how long a launched machine may take until it has a Node. It is doubled unless other nodes of the offering were fast,
	// and after failures. The Node then has twice as long to become Ready. A late machine is Failed, and replaced. Time in which the cluster
	// does not report is not counted. Default 10m.
	RegistrationDeadline *metav1.Duration `json:"registrationDeadline,omitempty"`
	// SettleTime is how long the scheduler has to bind pods to a Ready node. If pods are still pending after it, the autoscaler plans more nodes.
	// Default 30s.
	SettleTime *metav1.Duration `json:"settleTime,omitempty"`
	// SilentAfter is how long a cluster may send no demand report before a metric reports it as silent. Its machines stay. Default 5m.
	SilentAfter *metav1.Duration `json:"silentAfter,omitempty"`
	// PassDebounce is how long changes are collected before the autoscaler plans. Default 100ms.
	PassDebounce *metav1.Duration `json:"passDebounce,omitempty"`
	// LaunchBackoffBase and LaunchBackoffMax limit the back-off after a failed launch. It applies to the offering in that domain. Defaults 5s
	// and 5m.
	LaunchBackoffBase *metav1.Duration `json:"launchBackoffBase,omitempty"`
	LaunchBackoffMax  *metav1.Duration `json:"launchBackoffMax,omitempty"`
	// FailedRetention is how long a failed machine stays in the status stream. Default 5m.
	FailedRetention *metav1.Duration `json:"failedRetention,omitempty"`
	// KeptBackoff is the pause before the autoscaler tries again to remove a machine that its cluster could not drain. Default 1m.
	KeptBackoff *metav1.Duration `json:"keptBackoff,omitempty"`
	// Replacement configures which machines are replaced while they are in use.
	Replacement Replacement `json:"replacement,omitempty"`
	// SurveyPeriod is how often the machines in the state are compared with those of the provider. Default 30s.
	SurveyPeriod *metav1.Duration `json:"surveyPeriod,omitempty"`
}

// Replacement replaces machines that are too old, have an old template, or are unready. Disruption budgets apply, except to unready machines.
type Replacement struct {
	// MaxNodes is how many machines of a cluster are replaced at a time: a number, or a percentage, rounded up. Default 10%.
	MaxNodes *intstr.IntOrString `json:"maxNodes,omitempty"`
	// ExpireAfter is the age at which a machine is replaced. Default 0: never.
	ExpireAfter *metav1.Duration `json:"expireAfter,omitempty"`
	// UnreadyAfter is how long a Node may be NotReady before its machine is replaced. While more than MaxNodes Nodes are NotReady, they
	// are replaced only after 90 minutes, and one at a time. Default 10m.
	UnreadyAfter *metav1.Duration `json:"unreadyAfter,omitempty"`
}

// DisruptionBudget limits how many machines are removed at the same time.
type DisruptionBudget struct {
	// Nodes is a number, or a percentage of the cluster's machines, rounded up.
	Nodes intstr.IntOrString `json:"nodes"`
	// Schedule is a cron expression in UTC. At these times the budget becomes active, for Duration. Default: it is always active.
	Schedule string           `json:"schedule,omitempty"`
	Duration *metav1.Duration `json:"duration,omitempty"`
}

// Limit restricts launches for each cluster separately. An empty field does not restrict.
type Limit struct {
	// Cluster restricts the limit to one cluster.
	Cluster string `json:"cluster,omitempty"`
	// Offering restricts the limit to the machines of one offering.
	Offering string `json:"offering,omitempty"`
	// Machines, Cores and CostPerHour are the totals of a cluster's machines.
	Machines          int32   `json:"machines,omitempty"`
	Cores             int32   `json:"cores,omitempty"`
	CostPerHour       float64 `json:"costPerHour,omitempty"`
	LaunchesPerMinute int32   `json:"launchesPerMinute,omitempty"`
}

// Share is a cluster's share of scarce offerings. Higher priorities are always served first.
type Share struct {
	Cluster string `json:"cluster"`
	// Weight is relative to the weights of other clusters. Default 1.
	Weight float64 `json:"weight,omitempty"`
	// Guaranteed is how many machines of each scarce offering the cluster gets first, in each domain.
	Guaranteed int32 `json:"guaranteed,omitempty"`
	// MaxPriority is the highest priority with which the cluster competes with others. Pods with a higher one count as having this one, both
	// when they ask for machines and when they keep them. Default: no limit.
	MaxPriority *int32 `json:"maxPriority,omitempty"`
}
