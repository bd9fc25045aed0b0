package engine

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/checkpoint"
)

// At startup, the runner may first load only a short summary of each cluster, which is much faster than loading its whole record.

// errSummarized is the reason why a cluster is halted while the engine has only its summary.
var errSummarized = errors.New("its state is not loaded yet")

// CanRestoreSummaries reports whether RestoreSummary may be used. The engine must not have any clusters yet. Preemption must be off, because
// it needs the full state of all clusters to choose its victims.
func (c Control) CanRestoreSummaries() bool { return len(c.clusters) == 0 && !c.preemptionEnabled() }

// RestoreSummary adds a cluster from its summary. The cluster is halted until Restore loads its full state. In the meantime, its machines
// count against the stock, and no other cluster can adopt them.
func (c Control) RestoreSummary(now time.Time, s *checkpoint.Summary) {
	cl := c.cluster(s.Cluster, now)
	cl.halted = errSummarized
	cl.summary = s
	for pool, n := range s.Used {
		cl.Stock.Use(pool, n)
	}
	for _, id := range s.Machines {
		if cl.Owner[id] == "" {
			cl.Owner[id] = cl.ID
		}
	}
}

// HasOnlySummary reports whether a cluster was added by RestoreSummary, and its full state is not loaded yet.
func (c Control) HasOnlySummary(id string) bool {
	cl := c.clusters[id]
	return cl != nil && errors.Is(cl.halted, errSummarized)
}

// HasSummary reports whether a cluster was added from exactly this summary, and its full state is not loaded yet.
func (c Control) HasSummary(s *checkpoint.Summary) bool {
	return c.HasOnlySummary(s.Cluster) && c.clusters[s.Cluster].summary == s
}
