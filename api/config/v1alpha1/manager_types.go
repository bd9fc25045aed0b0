package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ManagerConfiguration configures cmd/manager, which runs in each cluster.
//
// +kubebuilder:object:root=true
type ManagerConfiguration struct {
	metav1.TypeMeta `json:",inline"`
	ComponentConfig `json:",inline"`

	// ClusterID is the cluster's name in the fleet. With mutual TLS the client certificate has to contain it. Required, except with
	// kueue.standalone.
	ClusterID string `json:"clusterID"`
	// Demand has no effect. Files of earlier releases have it.
	Demand string `json:"demand,omitempty"`

	Autoscaler  AutoscalerClient `json:"autoscaler"`
	RollUp      RollUpConfig     `json:"rollUp,omitempty"`
	Reclaim     ReclaimConfig    `json:"reclaim,omitempty"`
	Nominations NominationConfig `json:"nominations,omitempty"`
	Backstop    BackstopConfig   `json:"backstop,omitempty"`
	Kueue       KueueConfig      `json:"kueue,omitempty"`
	Sharding    ShardingConfig   `json:"sharding,omitempty"`
	// Tracing records traces of the pods for which the manager writes requests, and continues the scheduler's traces. Default: off.
	Tracing *TracingConfig `json:"tracing,omitempty"`
	// NodePoolFallback lets Karpenter launch the nodes of NodePools that are taken over while Drover does not serve the pods. The
	// autoscaler needs provider.karpenter.nodePools.fallback. It has no effect in a cluster without such NodePools.
	NodePoolFallback bool `json:"nodePoolFallback,omitempty"`
}

// AutoscalerClient configures the connection to the infrastructure autoscaler.
type AutoscalerClient struct {
	// Address is a gRPC target, for example autoscaler.fleet-system.svc:9443. Required, except with kueue.standalone.
	Address string    `json:"address"`
	TLS     ClientTLS `json:"tls,omitempty"`
	// BackoffBase and BackoffMax limit the back-off between connection attempts. Defaults 500ms and 30s.
	BackoffBase *metav1.Duration `json:"backoffBase,omitempty"`
	BackoffMax  *metav1.Duration `json:"backoffMax,omitempty"`
}

// RollUpConfig configures when demand reports are sent.
type RollUpConfig struct {
	// Debounce is how long changes are collected before a demand report is sent. Default 200ms.
	Debounce *metav1.Duration `json:"debounce,omitempty"`
	// BurstDelay is how much longer a demand report may be delayed while the number of pending pods grows: the autoscaler launches fewer, larger
	// nodes if it gets all pods of a burst at once. Default 5s; 0s turns it off.
	BurstDelay *metav1.Duration `json:"burstDelay,omitempty"`
	// Period is how often a demand report is sent without a change. Default 10s.
	Period *metav1.Duration `json:"period,omitempty"`
	// Timeout of one call. Default 5s.
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// AcknowledgeConcurrency limits concurrent patches of the status of CapacityRequests. Default 16.
	AcknowledgeConcurrency int32 `json:"acknowledgeConcurrency,omitempty"`
}

// ReclaimConfig limits the disruption by removals of nodes.
type ReclaimConfig struct {
	// MaxConcurrentDrains is how many nodes with pods are drained at a time. Default 10.
	MaxConcurrentDrains int32 `json:"maxConcurrentDrains,omitempty"`
	// SettleTime is how long a node has to be cordoned and empty before it is reported as drained: until the scheduler's cache has the cordon,
	// it may still bind a pod. Default 2s.
	SettleTime *metav1.Duration `json:"settleTime,omitempty"`
	// EvictionRetry is the pause before an eviction is retried that a PodDisruptionBudget has refused. Default 5s.
	EvictionRetry *metav1.Duration `json:"evictionRetry,omitempty"`
	// DrainDeadline is how long a drain may make no progress. After it the node is uncordoned and reported as kept. Default 15m.
	DrainDeadline *metav1.Duration `json:"drainDeadline,omitempty"`
	// RetryPeriod is the pause before the manager searches for nodes again if it has found fewer than the autoscaler removes. Default 15s.
	RetryPeriod *metav1.Duration `json:"retryPeriod,omitempty"`
	// DeletionCostQPS limits the writes per second that give the pods of scale-down candidates a low deletion cost, so that ReplicaSets that shrink
	// delete them first. With 0, pods get none. Default 10.
	DeletionCostQPS *float64 `json:"deletionCostQPS,omitempty"`
}

// NominationConfig configures status.nominatedNodeName. It sends pods to the nodes that were launched for them, with schedulers that lack the
// plugin PlannedNodes.
type NominationConfig struct {
	// SchedulerNames of the pods that get a nomination. Default [default-scheduler]; an empty list turns nominations off. Do not list a
	// scheduler with the plugin PlannedNodes.
	SchedulerNames []string `json:"schedulerNames"`
	// QPS limits nominations per second. Default 200.
	QPS float64 `json:"qps,omitempty"`
}

// BackstopConfig configures the manager's controller that writes CapacityRequests for pods that the plugin CapacityRequest does not handle.
type BackstopConfig struct {
	// Enabled turns it on. Default true.
	Enabled *bool `json:"enabled,omitempty"`
	// SchedulerNames of the pods that it handles. Default: all.
	SchedulerNames []string `json:"schedulerNames,omitempty"`
	// Namespaces of the pods that it handles. Default: all.
	Namespaces []string `json:"namespaces,omitempty"`
	// QPS and Burst limit writes of CapacityRequests. Defaults 200 and 400.
	QPS   float64 `json:"qps,omitempty"`
	Burst int32   `json:"burst,omitempty"`
	// Delay gives the scheduler plugin time to write the request first. It does not apply to NominationConfig.SchedulerNames, nor while the
	// cluster has no node. Default 5s.
	Delay *metav1.Duration `json:"delay,omitempty"`
}

// KueueConfig configures the controllers for Kueue.
type KueueConfig struct {
	// Enabled turns on the admission check fleet.lucy.sh/available-capacity and, if the cluster has the kind ProvisioningRequest, the class
	// capacity.fleet.lucy.sh. It requires Kueue's CRDs. Default false.
	Enabled bool `json:"enabled,omitempty"`
	// Standalone runs only the controllers for Kueue, without an autoscaler. The check admits what fits on Ready nodes, and ProvisioningRequests
	// are not served. It requires enabled. Default false.
	Standalone bool `json:"standalone,omitempty"`
	// ProvisionTimeout is how long a ProvisioningRequest may wait for capacity before it fails. Its parameter ValidUntilSeconds overrides this.
	// Default 15m.
	ProvisionTimeout *metav1.Duration `json:"provisionTimeout,omitempty"`
	// BookingTTL is how long the capacity of a ProvisioningRequest is reserved for pods that do not exist yet. Its parameter BookingSeconds
	// overrides this. Default 10m.
	BookingTTL *metav1.Duration `json:"bookingTTL,omitempty"`
	// Dispatcher chooses the worker cluster for each workload of a MultiKueue manager.
	Dispatcher DispatcherConfig `json:"dispatcher,omitempty"`
}

// DispatcherConfig configures the MultiKueue dispatcher fleet.lucy.sh/dispatcher.
type DispatcherConfig struct {
	// Enabled turns it on. It requires kueue.enabled. Default false.
	Enabled bool `json:"enabled,omitempty"`
	// TLS has the dispatcher's own certificate, with which it calls the autoscaler at autoscaler.address.
	TLS ClientTLS `json:"tls,omitempty"`
	// CollectAfter is how long a workload waits before it keeps the machines that become free from later workloads. Default 15m.
	CollectAfter *metav1.Duration `json:"collectAfter,omitempty"`
	// StartTimeout is how long a worker cluster may take to admit a workload. After it the dispatcher chooses again. Default 15m.
	StartTimeout *metav1.Duration `json:"startTimeout,omitempty"`
}

// ShardingConfig makes the replicas members of a WatchGroup.
type ShardingConfig struct {
	// Enabled runs the controllers for pending pods and for Kueue on all replicas, each with its own share of the objects. Only the leader sends
	// demand reports, receives the status stream and drains nodes. Enabled requires the WatchGroup and the coordinator. Default false: the leader does
	// everything.
	Enabled bool `json:"enabled,omitempty"`
	// WatchGroup is the group's name. Default drover-manager.
	WatchGroup string `json:"watchGroup,omitempty"`
	// Namespace of the group and of the manager's Pods. Default: ComponentConfig.Namespace.
	Namespace string `json:"namespace,omitempty"`
	// LeaveTimeout is how long a stopping replica continues to work while others take over its share. Default 10s.
	LeaveTimeout *metav1.Duration `json:"leaveTimeout,omitempty"`
}
