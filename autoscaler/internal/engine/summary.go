package engine

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/checkpoint"
)

// errSummarized is the reason why a cluster is halted while the engine has only its summary.
var errSummarized = errors.New("its state is not loaded yet")

// CanRestoreSummaries reports whether RestoreSummary may be used. The engine must have no clusters yet, and preemption must be off, because it has to
// know the pods of all clusters to choose its victims.
func (e Control) CanRestoreSummaries() bool { return len(e.clusters) == 0 && !e.preemptionEnabled() }

// RestoreSummary adds a cluster, and holds it until Restore gets its state. Until then, the cluster's machines count against the stock, and no
// other cluster adopts them.
func (e Control) RestoreSummary(now time.Time, s *checkpoint.Summary) {
	c := e.cluster(s.Cluster, now)
	c.halted = errSummarized
	c.summary = s
	for pool, n := range s.Used {
		c.Stock.Use(pool, n)
	}
	for _, id := range s.Machines {
		if c.Owner[id] == "" {
			c.Owner[id] = c.ID
		}
	}
}

// HasOnlySummary reports whether a cluster was added by RestoreSummary, and still waits for Restore.
func (e Control) HasOnlySummary(id string) bool {
	c := e.clusters[id]
	return c != nil && errors.Is(c.halted, errSummarized)
}

// HasSummary reports whether a cluster is Summarized with this summary.
func (e Control) HasSummary(s *checkpoint.Summary) bool {
	return e.HasOnlySummary(s.Cluster) && e.clusters[s.Cluster].summary == s
}
