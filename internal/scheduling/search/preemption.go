package search

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// victimsOnly is a framework whose preemption leaves out the nodes without a pod of a lower priority. DefaultPreemption would copy each of
// them and the cycle's state, only to find no victim.
type victimsOnly struct {
	framework.Framework
	// leftOut is the number of nodes that were left out for the current pod.
	leftOut int32
}

func withVictimsOnly(f framework.Framework, plugins []fwk.Plugin) framework.Framework {
	v := &victimsOnly{Framework: f}
	if plugin, found := find[*defaultpreemption.DefaultPreemption](plugins, defaultpreemption.Name); found {
		plugin.Evaluator.Interface = sameSample{Interface: plugin.Evaluator.Interface, leftOut: &v.leftOut}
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
		statuses = statusesWithVictims{NodeToStatus: all, cluster: cluster, priority: corev1helpers.PodPriority(pod), leftOut: &v.leftOut}
	}
	result, status := v.Framework.RunPostFilterPlugins(ctx, state, pod, statuses)
	if v.leftOut == 0 || !status.IsRejected() {
		return result, status
	}
	reasons := slices.Clone(status.Reasons())
	for i := range reasons {
		reasons[i] = withLeftOutNodes(reasons[i], int(v.leftOut))
	}
	return result, fwk.NewStatus(status.Code(), reasons...).WithPlugin(status.Plugin())
}

type statusesWithVictims struct {
	*framework.NodeToStatus
	cluster  *podindex.Cluster
	priority int32
	leftOut  *int32
}

// NodesForStatusCode is where preemption gets the nodes for its dry run: those with the code Unschedulable.
func (s statusesWithVictims) NodesForStatusCode(lister fwk.NodeInfoLister, code fwk.Code) ([]fwk.NodeInfo, error) {
	if code != fwk.Unschedulable {
		return s.NodeToStatus.NodesForStatusCode(lister, code)
	}
	var nodes []fwk.NodeInfo
	*s.leftOut = 0
	for _, n := range s.cluster.Nodes() {
		switch {
		case s.Get(n.Name).Code() != code:
		case n.LowestPriority < s.priority:
			nodes = append(nodes, n.Info)
		default:
			*s.leftOut++
		}
	}
	return nodes, nil
}

// sameSample makes preemption compare as many candidates as it would if no node were left out. That number is a share of the nodes.
type sameSample struct {
	preemption.Interface
	leftOut *int32
}

// GetOffsetAndNumCandidates implements preemption.Interface.
func (s sameSample) GetOffsetAndNumCandidates(nodes int32) (offset, candidates int32) {
	offset, _ = s.Interface.GetOffsetAndNumCandidates(nodes)
	_, candidates = s.Interface.GetOffsetAndNumCandidates(nodes + *s.leftOut)
	return offset, min(candidates, nodes)
}

// DefaultPreemption gives the first reason for each node that it has not tried. For a node that was left out, the second is right.
const (
	reasonNotHelpful = "Preemption is not helpful for scheduling"
	reasonNoVictims  = "No preemption victims found for incoming pod"
)

// countOfNodes begins each reason in a message such as "0/3 nodes are available: 1 Insufficient cpu, 2 Too many pods."
var countOfNodes = regexp.MustCompile(`[:,] (\d+) `)

// withLeftOutNodes corrects the counts in DefaultPreemption's message. It returns any other message as it is.
func withLeftOutNodes(message string, leftOut int) string {
	if !strings.Contains(message, reasonNotHelpful) {
		return message
	}
	parts := countOfNodes.Split(strings.TrimSuffix(message, "."), -1)
	counts := map[string]int{reasonNotHelpful: -leftOut, reasonNoVictims: leftOut}
	for i, match := range countOfNodes.FindAllStringSubmatch(message, -1) {
		count, _ := strconv.Atoi(match[1]) // it has only digits
		counts[parts[i+1]] += count
	}
	var entries []string
	for reason, count := range counts {
		if count > 0 {
			entries = append(entries, fmt.Sprint(count, " ", reason))
		}
	}
	slices.Sort(entries)
	return parts[0] + ": " + strings.Join(entries, ", ") + "."
}
