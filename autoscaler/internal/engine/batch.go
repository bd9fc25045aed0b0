package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// Batch is the input for one call of the planner: some clusters, and the stock that they share.
type Batch struct {
	Offerings []capacity.Offering
	Clusters  []*plan.Cluster
	// ownOfferings is true if the batch has at most one cluster, and Offerings are only for that cluster.
	ownOfferings bool
}

// largeClusterSize is the number of needs or machines at which a cluster counts as large.
const largeClusterSize = 1000

// IsLarge reports whether a cluster is large. A large cluster is planned separately, because its plan may take a second.
func IsLarge(c *plan.Cluster) bool { return max(len(c.Needs), len(c.Machines)) >= largeClusterSize }

// MaxDue is the maximum number of clusters in one call of Begin or Finish. It is small because the engine is locked during these calls.
const MaxDue = 16

// replanPeriod is the longest time between two plans for a cluster. Even without an input, cheaper machines may have become free.
const replanPeriod = 10 * time.Minute

// Batches calls begin until it reports that no more clusters are due, and merges the results into one batch. A cluster that is large,
// or has its own offerings, gets a separate batch.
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
