package search

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// Runner runs the Filter and Score plugins of one profile, and reuses their results as the search does. It is for the simulator, which
// decides itself which nodes to try, and which of the best ones to choose.
type Runner struct {
	search  *search
	profile *profile
}

// NewRunner returns a Runner for a profile that has passed through podindex.Enable.
func NewRunner(ctx context.Context, f framework.Framework, settings *config.KubeSchedulerProfile, instances Instances) (*Runner, error) {
	p, err := newProfile(ctx, f, settings, Options{Instances: instances})
	if err != nil {
		return nil, err
	}
	return &Runner{search: &search{cluster: podindex.NewCluster()}, profile: p}, nil
}

// Sync starts a scheduling cycle. Call it before the PreFilter plugins. It returns the index of the snapshot.
func (r *Runner) Sync(state fwk.CycleState, snapshot []fwk.NodeInfo) *podindex.Cluster {
	r.search.cluster.Sync(state, snapshot)
	return r.search.cluster
}

// Attempt has the plugins for one pod. It is valid until the next Sync.
type Attempt struct{ run *filterRun }

// Attempt returns the plugins for a pod that has passed the PreFilter plugins.
func (r *Runner) Attempt(state fwk.CycleState, pod *corev1.Pod) Attempt {
	c := &cycle{search: r.search, profile: r.profile, framework: r.profile.framework, state: state, pod: pod,
		candidates: r.search.cluster.Nodes()}
	if r.profile.canSearchFor(pod) {
		c.class = r.profile.classes.of(pod, c.cluster)
	} else {
		c.filtersAnew = true
	}
	return Attempt{run: c.newFilterRun()}
}

// Filter returns what RunFilterPluginsWithNominatedPods does. The status is read-only.
func (a Attempt) Filter(ctx context.Context, n *podindex.Node) *fwk.Status {
	r := a.run
	r.batch = r.batch[:0]
	r.open = r.open[:0]
	r.begin(ctx, n)
	for _, open := range r.open {
		r.finish(ctx, open)
	}
	return r.batch[0].status
}

// Score runs the PreScore and Score plugins, and returns the total of each node.
func (a Attempt) Score(ctx context.Context, feasible []*podindex.Node) ([]int64, error) {
	c := a.run.cycle
	c.buffers.feasible = feasible
	err := c.score(ctx)
	return c.buffers.totals, err
}
