package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/scheduling"
	"github.com/drover-sh/drover/internal/scheduling/podindex"
	"github.com/drover-sh/drover/internal/scheduling/search"
)

// errFilter ends an attempt although other nodes may be feasible, as in kube-scheduler. A selector of a claim can cause it.
var errFilter = errors.New("a filter has failed")

// attempt is the search for a node for one pod.
type attempt struct {
	s       *scheduler
	pod     *pod
	plugins search.Attempt
	failure error
	nodeLists
}

// nodeLists are the nodes that an attempt has seen. The next attempt reuses their memory.
type nodeLists struct {
	feasible []*podindex.Node
	// full nodes lack CPU or memory. The plugins have not seen them.
	full     []*podindex.Node
	rejected []rejectedNode
}

type rejectedNode struct {
	name   string
	status *fwk.Status
}

// place selects a node for the pod like kube-scheduler. If there is none, it returns why each node was rejected, or nil if
// the next attempt tries other nodes.
func (s *scheduler) place(ctx context.Context, p *pod) (node string, statuses *framework.NodeToStatus, err error) {
	state := framework.NewCycleState()
	a := &attempt{s: s, pod: p, nodeLists: nodeLists{feasible: s.lists.feasible[:0], full: s.lists.full[:0], rejected: s.lists.rejected[:0]}}
	statuses, err = a.filter(ctx, state)
	s.lists = a.nodeLists
	if err != nil {
		return "", nil, err
	}
	if len(a.feasible) == 0 {
		if _, missing := state.Read(podneeds.NodesLeftKey); missing == nil {
			return "", nil, nil
		}
		for _, r := range a.rejected {
			statuses.Set(r.name, r.status)
		}
		s.asking.postFilter(ctx, state, p.Pod, statuses)
		return "", statuses, nil
	}
	if node, err = a.best(ctx); err != nil {
		return "", nil, err
	}
	if s.planned != nil {
		s.planned.Reserve(ctx, state, p.Pod, node)
	}
	return node, nil, s.devices.Reserve(ctx, state, p.Pod, node).AsError()
}

// filter finds as many feasible nodes as kube-scheduler looks for. It returns the status of the nodes that the PreFilter plugins leave out.
func (a *attempt) filter(ctx context.Context, state fwk.CycleState) (*framework.NodeToStatus, error) {
	s := a.s
	updateErr := s.cache.UpdateSnapshot(s.logger, s.snapshot)
	snapshot, err := s.snapshot.NodeInfos().List()
	if err := cmp.Or(updateErr, err); err != nil {
		return nil, err
	}
	index := s.plugins.Sync(state, snapshot)
	statuses := framework.NewDefaultNodeToStatus()
	only, status, _ := s.framework.RunPreFilterPlugins(ctx, state, a.pod.Pod)
	if !status.IsSuccess() {
		statuses.SetAbsentNodesStatus(status)
		return statuses, nil
	}
	if !only.AllNodes() {
		statuses.SetAbsentNodesStatus(fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "node(s) were left out by a plugin"))
	}
	a.plugins = s.plugins.Attempt(state, a.pod.Pod)
	if n := index.Node(s.nominated.nodes[a.pod.UID]); n != nil {
		a.try(ctx, n)
	}
	if len(a.feasible) == 0 {
		a.tryInTurn(ctx, index.Nodes(), only)
	}
	return statuses, a.failure
}

// tryInTurn filters nodes until enough are feasible. Like kube-scheduler, it starts where the previous attempt stopped.
func (a *attempt) tryInTurn(ctx context.Context, nodes []*podindex.Node, only *fwk.PreFilterResult) {
	s := a.s
	cpu := a.pod.revision.requests[corev1.ResourceCPU]
	memory := a.pod.revision.requests[corev1.ResourceMemory]
	enough := scheduling.FeasibleNodesToFind(len(nodes), s.percentage)
	for seen := 0; seen < len(nodes) && len(a.feasible) < enough; seen++ {
		n := nodes[s.next%len(nodes)]
		s.next = (s.next + 1) % len(nodes)
		if !only.AllNodes() && !only.NodeNames.Has(n.Name) {
			continue
		}
		all := n.Info.GetAllocatable()
		used := n.Info.GetRequested()
		switch {
		case cpu > 0 && cpu > all.GetMilliCPU()-used.GetMilliCPU(), memory > 0 && memory > all.GetMemory()-used.GetMemory():
			a.full = append(a.full, n)
		default:
			a.try(ctx, n)
		}
	}
	// Most nodes are full. The plugins would reject them, too, but are much slower. Their reasons matter only if no node is feasible.
	if len(a.feasible) == 0 {
		for _, n := range a.full {
			a.try(ctx, n)
		}
	}
}

func (a *attempt) try(ctx context.Context, n *podindex.Node) {
	switch status := a.plugins.Filter(ctx, n); {
	case status.Code() == fwk.Error:
		a.failure = fmt.Errorf("%w: %s", errFilter, status.Message())
	case !status.IsSuccess():
		a.rejected = append(a.rejected, rejectedNode{name: n.Name, status: status})
	case a.s.refuses != nil && a.s.refuses(n.Info.Node(), a.pod.Pod):
		a.rejected = append(a.rejected, rejectedNode{name: n.Name, status: rejectedByScenario()})
	default:
		a.feasible = append(a.feasible, n)
	}
}

// best returns one of the feasible nodes with the highest score.
func (a *attempt) best(ctx context.Context) (node string, _ error) {
	if len(a.feasible) == 1 {
		return a.feasible[0].Name, nil
	}
	totals, err := a.plugins.Score(ctx, a.feasible)
	if err != nil {
		return "", err
	}
	best := int64(-1)
	equal := 0
	for i, total := range totals {
		switch {
		case total > best:
			node = a.feasible[i].Name
			best = total
			equal = 1
		case total == best:
			equal++
			if a.s.random.IntN(equal) == 0 {
				node = a.feasible[i].Name
			}
		}
	}
	return node, nil
}
