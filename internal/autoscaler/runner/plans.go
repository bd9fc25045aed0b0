package runner

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/base/tracing"
	"github.com/drover-sh/drover/internal/plan"
)

// plansPerCore is how many plans of large clusters run at a time, for each core. With more, they would only take more memory.
// With one, a small change would wait for the growth of other clusters.
const plansPerCore = 4

// lanes bound the concurrent plans of large clusters. Steps of searches that yield get half of the cores, so that launches find a free one.
type lanes struct{ searches, others chan struct{} }

func newLanes() lanes {
	cores := runtime.GOMAXPROCS(0)
	return lanes{searches: make(chan struct{}, max(1, cores/2)), others: make(chan struct{}, plansPerCore*cores)}
}

// of returns the lane of a batch; nil if it needs none.
func (l lanes) of(b engine.Batch, e *engine.Engine) chan struct{} {
	switch in := b.Clusters[0]; {
	case !engine.IsLarge(in):
		return nil
	case e.IsPlanCancellable(in):
		return l.searches
	}
	return l.others
}

func (r *Runner) begin() (b engine.Batch, more bool) {
	r.Read(func(now time.Time, e *engine.Engine) { b, more = e.Begin(now) })
	return b, more
}

// planInTurn plans a batch when its lane has room, unless no plan of it is wanted any more by then.
func (r *Runner) planInTurn(b engine.Batch) {
	var lane chan struct{}
	r.Read(func(_ time.Time, e *engine.Engine) { lane = r.lanes.of(b, e) })
	if lane != nil {
		lane <- struct{}{}
		defer func() { <-lane }()
	}
	var wanted bool
	r.Read(func(_ time.Time, e *engine.Engine) { wanted = slices.ContainsFunc(b.Clusters, e.AwaitsPlan) })
	if wanted {
		r.plan(b)
	}
}

// plan makes the plans of a batch. If the planner panics, each cluster is planned separately, and those for which it panics
// again are paused.
func (r *Runner) plan(b engine.Batch) {
	started := time.Now()
	plans, err := r.tryPlan(b)
	r.Metrics.passes.Observe(time.Since(started).Seconds())
	switch {
	case err != nil && len(b.Clusters) > 1:
		for one := range slices.Chunk(b.Clusters, 1) {
			r.plan(engine.Batch{Offerings: b.Offerings, Clusters: one})
		}
	case err != nil:
		r.Log.Error(err, "Planning failed; nothing is launched for the cluster", "cluster", b.Clusters[0].ID)
		r.With(func(now time.Time, e *engine.Engine) {
			if e.AwaitsPlan(b.Clusters[0]) {
				e.FailPlan(now, b.Clusters[0].ID)
			}
		})
	default:
		for clusters := range slices.Chunk(b.Clusters, engine.MaxDue) {
			r.finish(started, engine.Batch{Offerings: b.Offerings, Clusters: clusters}, plans)
			plans = plans[len(clusters):]
		}
	}
}

// finish gives the plans that are still wanted to the engine.
func (r *Runner) finish(started time.Time, b engine.Batch, plans []plan.Plan) {
	r.With(func(now time.Time, e *engine.Engine) {
		wanted := engine.Batch{Offerings: b.Offerings}
		var theirs []plan.Plan
		for i, c := range b.Clusters {
			if !e.AwaitsPlan(c) {
				continue
			}
			wanted.Clusters = append(wanted.Clusters, c)
			theirs = append(theirs, plans[i])
			if n := len(plans[i].Launches); n > 0 {
				tracing.Record(r.Tracer, e.Span(c.ID), "Plan", started, time.Now(), trace.WithAttributes(attribute.Int("drover.launches", n)))
			}
		}
		e.Finish(now, wanted, theirs)
	})
}

func (r *Runner) tryPlan(b engine.Batch) (plans []plan.Plan, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("planning: %v\n%s", p, debug.Stack())
		}
	}()
	return r.engine.Planner(b.Offerings, b.Clusters), nil
}
