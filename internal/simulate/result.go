package simulate

import "github.com/drover-sh/drover/internal/simulate/page"

// Result is the result of a simulation.
type Result struct {
	Figures
	Clusters map[string]Figures `json:"clusters"`
	// Timeline has the autoscaler's decisions.
	Timeline []Decision `json:"timeline"`

	// history is that of all clusters, and histories has that of each.
	history   *page.History
	histories map[string]*page.History
	// pendingOwners counts the pending pods by reason and owner.
	pendingOwners map[string]map[string]int
	// keptNodes has a claim of each node that a local volume keeps at the end, by the node's name.
	keptNodes map[string]string
}

// Figures of a cluster, or of all.
type Figures struct {
	// Pending pods at the end, in total and by reason.
	Pending        int            `json:"pending"`
	PendingReasons map[string]int `json:"pendingReasons"`
	// PendingDaemonPods is the part of Pending that belongs to DaemonSets.
	PendingDaemonPods int `json:"pendingDaemonPods"`
	// Nodes of the autoscaler at the end, and those of them without pods other than those of DaemonSets.
	Nodes      int `json:"nodes"`
	EmptyNodes int `json:"emptyNodes"`
	// ConcentratedWorkloads ask for a spread or anti-affinity and have several bound pods at the end, all in one domain of its topology key.
	ConcentratedWorkloads int `json:"concentratedWorkloads"`
	// CostPerHour at the end, and its lower bound: the cost if nodes could be divided.
	CostPerHour    float64 `json:"costPerHour"`
	BoundPerHour   float64 `json:"boundPerHour"`
	PeakNodes      int     `json:"peakNodes"`
	Launches       int     `json:"launches"`
	FailedLaunches int     `json:"failedLaunches"`
	// Reclaims are machines that were drained and terminated.
	Reclaims  int     `json:"reclaims"`
	Evictions int     `json:"evictions"`
	CostTotal float64 `json:"costTotal"`
	// BoundTotal is the lower bound of the price, integrated over time like CostTotal.
	BoundTotal float64 `json:"boundTotal"`
	// PodDays is the time for which pods were Ready, except those of DaemonSets.
	PodDays float64 `json:"podDays"`
	// EvictionsOfJobs counts the evictions of Job pods that Drover chose: not those for interruptions and preemption. LostWork is the
	// price of the work that these pods had done.
	EvictionsOfJobs int     `json:"evictionsOfJobs"`
	LostWork        float64 `json:"lostWork"`
	// OutageSeconds is the time for which Deployments and StatefulSets had no Ready pod, after Drover chose to evict the last one.
	OutageSeconds float64 `json:"outageSeconds"`
	// ExcessEvictions counts the evictions that Drover chose although a workload's rollout could not have spared the pod, or a Job had no deadline.
	ExcessEvictions int `json:"excessEvictions"`
	// NodesKilled counts the Ready nodes with running pods that Drover terminated.
	NodesKilled int `json:"nodesKilled"`
	// OldestNodeSeconds is the age of the autoscaler's oldest Node at the end.
	OldestNodeSeconds float64 `json:"oldestNodeSeconds"`
	// ShortLivedNodes counts the machines that ended less than ten minutes after their launch.
	ShortLivedNodes int `json:"shortLivedNodes"`
	// DeletionCostWrites counts the writes to pods that set, changed or removed a deletion cost.
	DeletionCostWrites int `json:"deletionCostWrites"`
	// TimeToBound is the time from the creation of a pod until it had a node.
	TimeToBound Percentiles `json:"timeToBound"`
	// ActionsInLastHalf counts launches, reclaims and evictions in the second half of the time after the last event.
	ActionsInLastHalf int `json:"actionsInLastHalf"`
	// Zones and Offerings count the nodes.
	Zones     map[string]int `json:"zones"`
	Offerings map[string]int `json:"offerings"`
}

// Percentiles of a duration, in seconds with their unit.
type Percentiles struct {
	P50 string `json:"p50"`
	P99 string `json:"p99"`
	Max string `json:"max"`
}

// Decision is a line of the timeline.
type Decision struct {
	Time    string `json:"time"`
	Cluster string `json:"cluster,omitempty"`
	What    string `json:"what"`
	Why     string `json:"why"`
}
