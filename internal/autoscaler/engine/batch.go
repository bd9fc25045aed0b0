package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
)

// Batch is the input for one call of the planner: a list of clusters, and the offerings whose stock they share.
type Batch struct {
	Offerings []capacity.Offering
	Clusters  []*plan.Cluster
	// ownOfferings is true if each cluster has its own offerings (see Engine.SeparateOfferings). The batch then has at most one cluster.
	ownOfferings bool
}

// largeClusterSize is the number of needs or machines at which a cluster counts as large.
const largeClusterSize = 1000

// IsLarge reports whether a cluster is large. A large cluster is planned separately, because its plan may take a second.
func IsLarge(c *plan.Cluster) bool { return max(len(c.Needs), len(c.Machines)) >= largeClusterSize }

// MaxDue is the maximum number of clusters in one call of Begin or Finish. It is small because the engine is locked during these calls.
const MaxDue = 16

// replanPeriod is the longest time between two passes for a cluster. Even if nothing has changed in it, cheaper machines may have become
// available. The planner is called only if the pass finds such a change: see reusablePlans.
const replanPeriod = 10 * time.Minute

// Batches calls the function begin until no more clusters are due, and groups the clusters into batches. A cluster gets a batch of its own if
// it is large or has its own offerings. All other clusters share the last batch.
//
// Each cluster is first planned as if it had the whole stock, which is divided only if the plans together exceed it. Usually there is enough,
// and with a single plan, each change in one cluster would delay all others. A plan is repeated if another cluster has taken stock meanwhile.
// A large cluster gets only the rest of a limited stock.
func Batches(begin func() (Batch, bool)) (batches []Batch) {
	merged := Batch{}
	for more := true; more; {
		var next Batch
		next, more = begin()
		if !next.ownOfferings {
			merged.Offerings = next.Offerings
		}
		for _, c := range next.Clusters {
			if IsLarge(c) || next.ownOfferings {
				batches = append(batches, Batch{Offerings: next.Offerings, Clusters: []*plan.Cluster{c}})
			} else {
				merged.Clusters = append(merged.Clusters, c)
			}
		}
	}
	if len(merged.Clusters) > 0 {
		batches = append(batches, merged)
	}
	return batches
}
