// Package search replaces kube-scheduler's search for a node. From the same starting node, it finds the same feasible nodes and scores
// as kube-scheduler with `parallelism: 1`, and chooses the same node. It only calls the plugins less often:
//
//   - Some in-tree plugins read only the pod and one node. Equal pods reuse their results until that node changes: see class.
//   - PodTopologySpread and InterPodAffinity run once for all nodes that they cannot tell apart: see memo.
//
// Every other plugin runs for each pod and node. The chosen node has to pass all Filter plugins again, so a wrong reused result cannot
// cause an invalid placement. That check does not cover the index, from which PreFilter has computed the state of two filters.
//
// Start reading at Install, and then at cycle.run.
package search

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// Options says where the search applies.
type Options struct {
	// Profiles are the profiles that use the search. They should have passed through podindex.Enable.
	Profiles []config.KubeSchedulerProfile
	// PercentageOfNodesToScore is the scheduler's setting. It applies to a profile without its own.
	PercentageOfNodesToScore *int32
	Instances                Instances
}

type schedulePod = func(context.Context, framework.Framework, fwk.CycleState, *framework.QueuedPodInfo) (scheduler.ScheduleResult, error)

// search has what all profiles of a scheduler share. Only the goroutine of the scheduling cycles uses it.
type search struct {
	// profiles are by name.
	profiles map[string]*profile
	// standard is kube-scheduler's own search.
	standard schedulePod
	cluster  *podindex.Cluster
	// next is the position in the list of nodes at which the next search starts.
	next     int
	statuses statusPool
	buffers  buffers
}

// Install makes a scheduler that does not run yet use the search.
func Install(ctx context.Context, sched *scheduler.Scheduler, options Options) error {
	_, err := install(ctx, sched, options)
	return err
}

func install(ctx context.Context, sched *scheduler.Scheduler, options Options) (*search, error) {
	s := &search{profiles: map[string]*profile{}, standard: sched.SchedulePod, cluster: podindex.NewCluster()}
	for i := range options.Profiles {
		name := options.Profiles[i].SchedulerName
		p, err := newProfile(ctx, sched.Profiles[name], &options.Profiles[i], options)
		if err != nil {
			return nil, fmt.Errorf("preparing the search of profile %s: %w", name, err)
		}
		s.profiles[name] = p
		if p.hasOnlyKnownPostFilters {
			sched.Profiles[name] = withVictimsOnly(sched.Profiles[name], options.Instances.of(sched.Profiles[name]))
		}
	}
	sched.SchedulePod = s.schedulePod
	return s, nil
}

func (s *search) schedulePod(
	ctx context.Context, f framework.Framework, state fwk.CycleState, queued *framework.QueuedPodInfo,
) (scheduler.ScheduleResult, error) {
	p := s.profiles[f.ProfileName()]
	pod := queued.Pod
	// The cycle of a PodGroup adds pods to the snapshot in a way that the index does not see.
	isGroupMember := state.IsPodGroupSchedulingCycle() || pod.Spec.SchedulingGroup != nil
	if p == nil || isGroupMember {
		return s.standard(ctx, f, state, queued)
	}
	snapshot, err := f.SnapshotSharedLister().NodeInfos().List()
	if err != nil {
		return scheduler.ScheduleResult{}, err
	}
	s.cluster.Sync(state, snapshot)
	if len(snapshot) == 0 || !p.canSearchFor(pod) {
		return s.standard(ctx, f, state, queued)
	}
	c := &cycle{search: s, profile: p, framework: f, state: state, pod: pod}
	return c.run(ctx)
}

// minNodesForReuse is the number of nodes from which reuse pays. A new class or grouping takes time for each node of the cluster, and each
// pod of a DaemonSet would have its own class.
const minNodesForReuse = 20

// A cycle is the search for one pod.
type cycle struct {
	*search
	profile   *profile
	framework framework.Framework
	state     fwk.CycleState
	pod       *corev1.Pod
	// class is nil if no result may be reused for the pod.
	class *class

	// candidates are the nodes that the PreFilter plugins have left. narrowedBy has the plugins that have left out the others.
	candidates []*podindex.Node
	narrowedBy sets.Set[string]
	// nominated is the result for the node that the pod is nominated for, if it has one.
	nominated nodeStatus
	// filtersAnew is true once a result has turned out to be outdated. The cycle then reuses no result of a filter.
	filtersAnew bool
}

// buffers are reused by all cycles, which spares the garbage collector.
type buffers struct {
	feasible []*podindex.Node
	rejected []nodeStatus
	// infos and totals are in the order of feasible, and so are the scores of the current plugin.
	infos  []fwk.NodeInfo
	totals []int64
	scores fwk.NodeScoreList
}

type nodeStatus struct {
	node   *podindex.Node
	status *fwk.Status
}

func (c *cycle) run(ctx context.Context) (scheduler.ScheduleResult, error) {
	if err := c.preFilter(ctx); err != nil {
		return scheduler.ScheduleResult{}, err
	}
	if c.narrowedBy.Len() > 0 && len(c.candidates) < minNodesForReuse {
		c.class = c.profile.classes.blankFor(c.candidates, c.cluster)
	} else {
		c.class = c.profile.classes.of(c.pod, c.cluster)
	}
	chosen, err := c.choose(ctx)
	if err == nil && !c.runAllFilters(ctx, chosen).IsSuccess() {
		// A nomination or a plan can arrive during a search.
		klog.FromContext(ctx).V(3).Info("The chosen node has failed the second run of the filters, searching again", "node", chosen.Name)
		c.class.forget()
		c.filtersAnew = true
		chosen, err = c.choose(ctx)
	}
	if err != nil {
		return scheduler.ScheduleResult{}, err
	}
	feasible := len(c.buffers.feasible)
	return scheduler.ScheduleResult{SuggestedHost: chosen.Name, EvaluatedNodes: feasible + len(c.buffers.rejected), FeasibleNodes: feasible}, nil
}

// preFilter runs the PreFilter plugins, and sets the candidates.
func (c *cycle) preFilter(ctx context.Context) error {
	result, status, narrowedBy := c.framework.RunPreFilterPlugins(ctx, c.state, c.pod)
	c.narrowedBy = narrowedBy
	if status.IsRejected() {
		return c.rejectedByPreFilter(status)
	}
	if !status.IsSuccess() {
		return status.AsError()
	}
	if result.AllNodes() {
		c.candidates = c.cluster.Nodes()
		return nil
	}
	for name := range result.NodeNames {
		if n := c.cluster.Node(name); n != nil {
			c.candidates = append(c.candidates, n)
		}
	}
	return nil
}

// choose returns the best feasible node. If there is none, the error is a *framework.FitError.
func (c *cycle) choose(ctx context.Context) (*podindex.Node, error) {
	if err := c.findFeasible(ctx); err != nil {
		return nil, err
	}
	feasible := c.buffers.feasible
	switch len(feasible) {
	case 0:
		return nil, c.rejectedByFilters()
	case 1:
		return feasible[0], nil
	}
	if err := c.score(ctx); err != nil {
		return nil, err
	}
	return feasible[highest(c.buffers.totals, 0)], nil
}

// highest returns the position of the highest total in the subtree at root, if totals is read as a binary tree. Of equal totals, it thus
// returns the one that kube-scheduler's heap does.
func highest(totals []int64, root int) int {
	best := root
	for child := 2*root + 1; child <= 2*root+2 && child < len(totals); child++ {
		if i := highest(totals, child); totals[i] > totals[best] {
			best = i
		}
	}
	return best
}
