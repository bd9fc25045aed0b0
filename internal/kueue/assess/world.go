package assess

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/ledger"
)

// World is the fleet as one workload finds it in its turn.
type World struct {
	Hints []Hint
	// FixedNodes: Drover runs without its autoscaler, so there are no hints, and no node is launched.
	FixedNodes bool
	// Incomplete: an offering of the feed has no hint yet. Shrunk is when a hint was last deleted; zero: never.
	Incomplete bool
	Shrunk     time.Time
	// Nodes are the existing nodes, with their unhealthy devices. They are used only to avoid a wrong rejection.
	Nodes []podneeds.Template
	Now   time.Time
	// Random returns numbers in [0, 1) for jitter.
	Random func() float64
	// Taken has the nodes, and what earlier workloads of the pass hold.
	Taken *ledger.Snapshot
	// Emptied has only the pods of services.
	Emptied *Forecast
	// Answers may be nil. Copies of a world that share them may differ only in Taken and Hints.
	Answers *Answers
	// wary: stock that is in doubt counts as taken.
	wary bool
}

// Matching returns the hints with nodes on which the pods of a set could run, whatever their size.
func (w *World) Matching(set *PodSet) []*Hint { return newStock(nil, *w).matching(set) }

// AutoscalerIsAway reports whether no hint is fresh for a workload. Then no node is launched, and none is reclaimed.
func (w *World) AutoscalerIsAway(of *Workload) bool {
	return !slices.ContainsFunc(w.Hints, func(h Hint) bool { return h.Fresh(w.Now, of.Config.StaleAfter.Duration) })
}

// DependsOnDoubted reports whether the assessment holds only if the counts are up to date.
func DependsOnDoubted(w *Workload, a *Result, world World, launched bool) bool {
	if a.Lacks() || len(a.Nodes) == 0 || !world.Taken.HasDoubts() {
		return false
	}
	world.wary = true
	without := WithLaunch(w, world, launched)
	return without.Outlook != a.Outlook || !maps.Equal(without.Nodes, a.Nodes)
}
