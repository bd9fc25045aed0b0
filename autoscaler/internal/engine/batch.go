package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// Batch is the input of one call of the planner: clusters, and the stock that they share.
type Batch struct {
	Offerings []capacity.Offering
	Clusters  []*plan.Cluster
	// ownOfferings: the offerings are those of its only cluster.
	ownOfferings bool
}

// largeClusterSize is the number of needs or machines from which a cluster is planned separately, as its plan may take a second.
const largeClusterSize = 1000

// IsLarge reports whether a cluster is planned separately.
func IsLarge(c *plan.Cluster) bool { return max(len(c.Needs), len(c.Machines)) >= largeClusterSize }

// MaxDue bounds the clusters in one call of Begin or Finish, as the engine is locked meanwhile.
const MaxDue = 16

// replanPeriod is the longest time between two plans for a cluster, as cheaper machines may have become free.
const replanPeriod = 10 * time.Minute

// Batches calls begin until there is no more, and joins the batches, except large clusters and those with their own offerings.
func Batches(begin func() (Batch, bool)) (out []Batch) {
	common := Batch{}
	for more := true; more; {
		var next Batch
		next, more = begin()
		if !next.ownOfferings {
			common.Offerings = next.Offerings
		}
		for _, c := range next.Clusters {
			if !IsLarge(c) && !next.ownOfferings {
				common.Clusters = append(common.Clusters, c)
			} else {
				out = append(out, Batch{Offerings: next.Offerings, Clusters: []*plan.Cluster{c}})
			}
		}
	}
	if len(common.Clusters) > 0 {
		out = append(out, common)
	}
	return out
}
