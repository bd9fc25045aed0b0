package search

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// victimsOnly is a profile whose preemption leaves out the nodes without a pod of a lower priority. DefaultPreemption would copy each of
// them and the cycle's state, only to find no victim.
type victimsOnly struct {
	framework.Framework
	// leftOut is the number of nodes that were left out for the current pod.
	leftOut int32
}

func withVictimsOnly(f framework.Framework) framework.Framework {
	v := &victimsOnly{Framework: f}
	if plugin, found := instanceOf[*defaultpreemption.DefaultPreemption](f, defaultpreemption.Name); found {
		plugin.Evaluator.Interface = sameSample{Interface: plugin.Evaluator.Interface, profile: v}
	}
	return v
}

// RunPostFilterPlugins implements framework.Framework.
func (v *victimsOnly) RunPostFilterPlugins(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, statuses fwk.NodeToStatusReader,
) (*fwk.PostFilterResult, *fwk.Status) {
	defer func() { v.leftOut = 0 }()
	cluster := podindex.Of(state)
	if all, ok := statuses.(*framework.NodeToStatus); ok && cluster != nil {
		statuses = statusesWithVictims{NodeToStatus: all, profile: v, cluster: cluster, priority: corev1helpers.PodPriority(pod)}
	}
	return v.Framework.RunPostFilterPlugins(ctx, state, pod, statuses)
}

type statusesWithVictims struct {
	*framework.NodeToStatus
	profile  *victimsOnly
	cluster  *podindex.Cluster
	priority int32
}

// NodesForStatusCode is where preemption gets the nodes for its dry run: those with the code Unschedulable.
func (s statusesWithVictims) NodesForStatusCode(lister fwk.NodeInfoLister, code fwk.Code) ([]fwk.NodeInfo, error) {
	if code != fwk.Unschedulable {
		return s.NodeToStatus.NodesForStatusCode(lister, code)
	}
	var nodes []fwk.NodeInfo
	for _, n := range s.cluster.Nodes() {
		if n.LowestPriority < s.priority && s.Get(n.Name).Code() == code {
			nodes = append(nodes, n.Info)
		}
	}
	if len(nodes) == 0 {
		return nil, nil
	}
	all, err := s.NodeToStatus.NodesForStatusCode(lister, code)
	s.profile.leftOut = int32(len(all) - len(nodes))
	return nodes, err
}

// sameSample makes preemption compare as many candidates as it would if no node were left out. That number is a share of the nodes.
type sameSample struct {
	preemption.Interface
	profile *victimsOnly
}

// GetOffsetAndNumCandidates implements preemption.Interface.
func (s sameSample) GetOffsetAndNumCandidates(nodes int32) (offset, candidates int32) {
	offset, _ = s.Interface.GetOffsetAndNumCandidates(nodes)
	_, candidates = s.Interface.GetOffsetAndNumCandidates(nodes + s.profile.leftOut)
	return offset, min(candidates, nodes)
}
