package search

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/metrics"

	"github.com/drover-sh/drover/internal/scheduling"
	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// minBatch is the least number of nodes on which filters run in parallel.
const minBatch = 32

// notFiltered stays the status of a node if the context ends before its filters have run.
var notFiltered = fwk.AsStatus(context.Canceled)

// findFeasible sets buffers.feasible and buffers.rejected. Like kube-scheduler, it first tries the pod's nominated node. It then tries
// the nodes from search.next on, until it has enough feasible nodes.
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
		if !c.nominated.status.IsRejected() {
			klog.FromContext(ctx).Error(c.nominated.status.AsError(), "Filtering the nominated node has failed", "node", n.Name)
		}
	}

	if err := c.filterCandidates(ctx); err != nil {
		return err
	}
	c.advance(len(b.feasible) + len(b.rejected))
	isNominated := func(r nodeStatus) bool { return r.node == c.nominated.node }
	if c.nominated.status.IsRejected() && !slices.ContainsFunc(b.rejected, isNominated) {
		b.rejected = append(b.rejected, c.nominated)
	}
	return nil
}

// sampleStep is the share of a sample by which the next sample moves on. The golden ratio seldom returns to the same place.
//
// kube-scheduler moves on by the whole sample. With 5,000 nodes it then has ten samples without a common node. Five services that take turns
// each get two of these, and never share a node: 250 pods take 250 nodes instead of 65.
const sampleStep = 0.618

// advance sets where the next search starts, after one that has tried this number of nodes.
func (c *cycle) advance(tried int) {
	step := tried
	if tried < len(c.candidates) {
		step = int(float64(tried) * sampleStep)
	}
	c.next = (c.next + step) % len(c.cluster.Nodes())
}

// filterCandidates stops when it has enough feasible nodes. Like kube-scheduler, it notices that only at the next feasible node.
func (c *cycle) filterCandidates(ctx context.Context) error {
	b := &c.buffers
	count := len(c.candidates)
	wanted := scheduling.FeasibleNodesToFind(count, c.profile.percentage)
	run := c.newFilterRun()
	for done := 0; done < count; {
		size := 1
		if run.needsFramework || len(run.inParallel) > 0 {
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

// A filterRun has the filters that PreFilter has not skipped for the pod. They run in the order of the three lists.
type filterRun struct {
	*cycle
	local   []fwk.FilterPlugin
	inOrder []*filter
	// inParallel has the filters from the first one that the search does not know.
	inParallel []fwk.FilterPlugin
	// needsFramework is true if each node has to go through runAllFilters.
	needsFramework bool

	batch []nodeStatus
	// open has the nodes of batch whose status is not known yet.
	open []openNode
}

type openNode struct {
	position       int
	needsFramework bool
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
		switch {
		case skipped.Has(f.name):
		case f.plugin == nil:
			run.needsFramework = true
		case f.reuse == noneInParallel || len(run.inParallel) > 0:
			run.inParallel = append(run.inParallel, f.plugin)
		default:
			run.inOrder = append(run.inOrder, f)
			f.memo.reset(c.cluster.View(f.name), len(c.candidates))
		}
	}
	return run
}

// filter returns the statuses of count candidates. from may be beyond the end of their list. The result is valid until the next call.
func (r *filterRun) filter(ctx context.Context, from, count int) []nodeStatus {
	r.batch = r.batch[:0]
	r.open = r.open[:0]
	for i := range count {
		r.begin(ctx, r.candidates[(from+i)%len(r.candidates)])
	}
	switch len(r.open) {
	case 0:
	case 1:
		r.finish(ctx, r.open[0])
	default:
		r.framework.Parallelizer().Until(ctx, len(r.open), func(i int) { r.finish(ctx, r.open[i]) }, metrics.Filter)
	}
	return r.batch
}

// begin adds a node to the batch, and runs the filters that use caches.
func (r *filterRun) begin(ctx context.Context, n *podindex.Node) {
	if r.needsFramework || len(r.framework.NominatedPodsForNode(n.Name)) > 0 {
		r.leaveOpen(n, true)
		return
	}
	status := r.localStatus(ctx, n)
	for i := 0; status == nil && i < len(r.inOrder); i++ {
		status = r.statusOf(ctx, r.inOrder[i], n)
	}
	if status == nil && len(r.inParallel) > 0 {
		r.leaveOpen(n, false)
		return
	}
	r.batch = append(r.batch, nodeStatus{node: n, status: status})
}

func (r *filterRun) leaveOpen(n *podindex.Node, needsFramework bool) {
	r.open = append(r.open, openNode{position: len(r.batch), needsFramework: needsFramework})
	r.batch = append(r.batch, nodeStatus{node: n, status: notFiltered})
}

// finish runs the remaining filters. It is safe for concurrent use.
func (r *filterRun) finish(ctx context.Context, open openNode) {
	result := &r.batch[open.position]
	if open.needsFramework {
		result.status = r.runAllFilters(ctx, result.node)
		return
	}
	result.status = nil
	for i := 0; result.status == nil && i < len(r.inParallel); i++ {
		result.status = r.call(ctx, r.inParallel[i], result.node)
	}
}

func (r *filterRun) localStatus(ctx context.Context, n *podindex.Node) *fwk.Status {
	results := r.class.resultsFor(n)
	if results.isFiltered {
		return results.status
	}
	var status *fwk.Status
	for i := 0; status == nil && i < len(r.local); i++ {
		status = r.statuses.shared(r.call(ctx, r.local[i], n))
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
	status := r.statuses.shared(r.call(ctx, f.plugin, n))
	shared.set(status)
	return status
}

// call returns nil if the plugin accepts the node.
func (r *filterRun) call(ctx context.Context, plugin fwk.FilterPlugin, n *podindex.Node) *fwk.Status {
	status := plugin.Filter(ctx, r.state, r.pod, n.Info)
	if status.IsSuccess() {
		return nil
	}
	if !status.IsRejected() {
		status = fwk.AsStatus(fmt.Errorf("running Filter plugin %s: %w", plugin.Name(), status.AsError()))
	}
	return status.WithPlugin(plugin.Name())
}

// observe records the duration of an extension point in kube-scheduler's metric.
func (c *cycle) observe(extensionPoint string, start time.Time, err error) {
	code := fwk.Success
	if err != nil {
		code = fwk.Error
	}
	metrics.FrameworkExtensionPointDuration.WithLabelValues(extensionPoint, code.String(), c.framework.ProfileName()).Observe(metrics.SinceInSeconds(start))
}
