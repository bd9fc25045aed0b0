package search

import (
	"context"
	"slices"
	"time"

	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/metrics"

	"github.com/drover-sh/drover/internal/scheduling"
	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// minBatch is the least number of nodes on which unknown filters run in parallel.
const minBatch = 32

// notFiltered stays the status of a node if the context ends before its filters have run.
var notFiltered = fwk.AsStatus(context.Canceled)

// findFeasible sets buffers.feasible and buffers.rejected. Like kube-scheduler, it first tries the pod's nominated node. It then goes on
// where the last search has ended, until it has enough feasible nodes.
func (c *cycle) findFeasible(ctx context.Context) (err error) {
	start := time.Now()
	defer func() { c.observe(metrics.Filter, start, err) }()

	b := &c.buffers
	b.feasible = b.feasible[:0]
	b.rejected = b.rejected[:0]
	if n := c.cluster.Node(c.pod.Status.NominatedNodeName); n != nil {
		c.nominated = nodeStatus{node: n, status: c.runAllFilters(ctx, n)}
		if c.nominated.status.IsSuccess() {
			b.feasible = append(b.feasible, n)
			return nil
		}
	}

	if err := c.filterCandidates(ctx); err != nil {
		return err
	}
	isNominated := func(r nodeStatus) bool { return r.node == c.nominated.node }
	if c.nominated.status.IsRejected() && !slices.ContainsFunc(b.rejected, isNominated) {
		b.rejected = append(b.rejected, c.nominated)
	}
	c.next = (c.next + len(b.feasible) + len(b.rejected)) % len(c.cluster.Nodes())
	return nil
}

// filterCandidates ends at the first feasible node that is one too many.
func (c *cycle) filterCandidates(ctx context.Context) error {
	b := &c.buffers
	count := len(c.candidates)
	wanted := scheduling.FeasibleNodesToFind(count, c.profile.percentage)
	run := c.newFilterRun()
	for done := 0; done < count; {
		size := 1
		if run.needsFramework {
			size = min(count-done, max(minBatch, wanted+1-len(b.feasible)))
		}
		for _, r := range run.filter(ctx, c.next+done, size) {
			switch {
			case r.status.IsSuccess() && len(b.feasible) == wanted:
				return nil
			case r.status.IsSuccess():
				b.feasible = append(b.feasible, r.node)
			case r.status.IsRejected():
				b.rejected = append(b.rejected, r)
			default:
				return r.status.AsError()
			}
		}
		done += size
	}
	return nil
}

// runAllFilters runs each Filter plugin, as kube-scheduler does.
func (c *cycle) runAllFilters(ctx context.Context, n *podindex.Node) *fwk.Status {
	return c.framework.RunFilterPluginsWithNominatedPods(ctx, c.state, c.pod, n.Info)
}

// A filterRun has the filters that PreFilter has not skipped for the pod.
type filterRun struct {
	*cycle
	local  []fwk.FilterPlugin
	others []*filter
	// needsFramework is true if a node that passes the local filters has to go through runAllFilters.
	needsFramework bool

	batch []nodeStatus
	// open has the positions in batch whose nodes have yet to go through runAllFilters.
	open []int
}

func (c *cycle) newFilterRun() *filterRun {
	run := &filterRun{cycle: c, needsFramework: c.filtersAnew}
	skipped := c.state.GetSkipFilterPlugins()
	for _, plugin := range c.profile.localFilters {
		if !skipped.Has(plugin.Name()) {
			run.local = append(run.local, plugin)
		}
	}
	for _, f := range c.profile.otherFilters {
		if !skipped.Has(f.name) {
			run.others = append(run.others, f)
			run.needsFramework = run.needsFramework || f.reuse == unknown
			f.memo.reset(c.cluster.View(f.name), len(c.candidates))
		}
	}
	return run
}

// filter returns the statuses of so many candidates, from a position that may be beyond the end of the list. They are valid until the next call.
func (r *filterRun) filter(ctx context.Context, from, count int) []nodeStatus {
	r.batch = r.batch[:0]
	r.open = r.open[:0]
	for i := range count {
		n := r.candidates[(from+i)%len(r.candidates)]
		status, isFinal := r.filterDirectly(ctx, n)
		r.batch = append(r.batch, nodeStatus{node: n, status: status})
		if !isFinal {
			r.batch[i].status = notFiltered
			r.open = append(r.open, i)
		}
	}
	if len(r.open) == 0 {
		return r.batch
	}
	finish := func(i int) {
		result := &r.batch[r.open[i]]
		result.status = r.runAllFilters(ctx, result.node)
	}
	if len(r.open) == 1 {
		finish(0)
	} else {
		r.framework.Parallelizer().Until(ctx, len(r.open), finish, metrics.Filter)
	}
	return r.batch
}

// filterDirectly calls the plugins without the framework, or reuses their results. If isFinal is false, the framework has to decide. It
// also words the error of a plugin.
func (r *filterRun) filterDirectly(ctx context.Context, n *podindex.Node) (status *fwk.Status, isFinal bool) {
	if len(r.framework.NominatedPodsForNode(n.Name)) > 0 {
		return nil, false
	}
	status = r.localStatus(ctx, n)
	if status == nil && r.needsFramework {
		return nil, false
	}
	for i := 0; status == nil && i < len(r.others); i++ {
		status = r.statusOf(ctx, r.others[i], n)
	}
	return status, status == nil || status.IsRejected()
}

func (r *filterRun) localStatus(ctx context.Context, n *podindex.Node) *fwk.Status {
	results := r.class.resultsFor(n)
	if results.isFiltered {
		return results.status
	}
	var status *fwk.Status
	for i := 0; status == nil && i < len(r.local); i++ {
		status = r.call(ctx, r.local[i], n)
	}
	results.status = status
	results.isFiltered = status == nil || status.IsRejected()
	return status
}

func (r *filterRun) statusOf(ctx context.Context, f *filter, n *podindex.Node) *fwk.Status {
	shared := f.memo.entryFor(n)
	if shared != nil && shared.isSet {
		return shared.result
	}
	status := r.call(ctx, f.plugin, n)
	shared.set(status)
	return status
}

// call returns nil if the plugin accepts the node.
func (r *filterRun) call(ctx context.Context, plugin fwk.FilterPlugin, n *podindex.Node) *fwk.Status {
	status := plugin.Filter(ctx, r.state, r.pod, n.Info)
	if status.IsSuccess() {
		return nil
	}
	return r.statuses.shared(status.WithPlugin(plugin.Name()))
}

// observe records the duration of an extension point in kube-scheduler's metric.
func (c *cycle) observe(extensionPoint string, start time.Time, err error) {
	code := fwk.Success
	if err != nil {
		code = fwk.Error
	}
	metrics.FrameworkExtensionPointDuration.WithLabelValues(extensionPoint, code.String(), c.framework.ProfileName()).Observe(metrics.SinceInSeconds(start))
}
