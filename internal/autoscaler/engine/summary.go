package engine

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

// At startup, the runner may first load only a short summary of each cluster, which is much faster than loading its whole record.

// errSummarized is the reason why a cluster is halted while the engine has only its summary.
var errSummarized = errors.New("its state is not loaded yet")

// CanRestoreSummaries reports whether RestoreSummary may be used. The engine must not have any clusters yet. Preemption must be off, because
// it needs the full state of all clusters to choose its victims.
func (e *Engine) CanRestoreSummaries() bool { return len(e.clusters) == 0 && !e.preemptionEnabled() }

// RestoreSummary adds a cluster from its summary. The cluster is halted until Restore loads its full state. In the meantime, its machines
// count against the stock, and no other cluster can adopt them.
func (e *Engine) RestoreSummary(now time.Time, s *checkpoint.Summary) {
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

// HasOnlySummary reports whether a cluster was added by RestoreSummary, and its full state is not loaded yet.
func (e *Engine) HasOnlySummary(id string) bool {
	c := e.clusters[id]
	return c != nil && errors.Is(c.halted, errSummarized)
}

// HasSummary reports whether a cluster was added from exactly this summary, and its full state is not loaded yet.
func (e *Engine) HasSummary(s *checkpoint.Summary) bool {
	return e.HasOnlySummary(s.Cluster) && e.clusters[s.Cluster].summary == s
}
