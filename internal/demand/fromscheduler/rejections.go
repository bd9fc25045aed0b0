package fromscheduler

import (
	"strings"

	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// RejectionsOf counts the rejected nodes by plugin and reason.
//
// Nodes without an individual status share a default one. If a PreFilter plugin rejected the pod, these nodes are attributed to that plugin.
// If a PreFilterResult excluded them, they are not attributed to any plugin.
func RejectionsOf(statuses fwk.NodeToStatusReader, nodes fwk.NodeInfoLister) []podneeds.Rejection {
	counter := rejectionCounter{counts: map[rejectionCause]int32{}}
	totalNodes := countNodes(nodes)
	if explicit, ok := statuses.(explicitStatuses); ok {
		counter.addExplicitStatuses(explicit, totalNodes)
	} else if nodes != nil {
		counter.addListedStatuses(statuses, nodes)
	}
	return counter.rejections()
}

// countNodes returns the number of nodes. It returns 0 if they cannot be listed.
func countNodes(nodes fwk.NodeInfoLister) int32 {
	if nodes == nil {
		return 0
	}
	nodeInfos, err := nodes.List()
	if err != nil {
		return 0
	}
	return int32(len(nodeInfos))
}

// explicitStatuses holds the extra methods of the scheduler's NodeToStatus, which fwk.NodeToStatusReader lacks. They read the statuses
// without allocating.
type explicitStatuses interface {
	Len() int
	AbsentNodesStatus() *fwk.Status
	ForEachExplicitNode(fn func(nodeName string, status *fwk.Status))
}

// rejectionCause is a plugin and its reason for rejecting a node.
type rejectionCause struct{ plugin, reason string }

// rejectionCounter counts nodes by the cause of their rejection. Consecutive nodes usually have the same cause, so the counter only writes
// to its map when the cause changes.
type rejectionCounter struct {
	counts map[rejectionCause]int32
	// lastCause is the cause of the most recent node.
	lastCause rejectionCause
	// unflushed is the number of nodes rejected for lastCause that have not been added to the map yet.
	unflushed int32
}

// addExplicitStatuses counts the nodes that have an individual status, and then the remaining nodes, which share the default status.
func (c *rejectionCounter) addExplicitStatuses(statuses explicitStatuses, totalNodes int32) {
	statuses.ForEachExplicitNode(func(_ string, status *fwk.Status) { c.add(status, 1) })
	absentNodes := max(totalNodes-int32(statuses.Len()), 0)
	if statuses.Len() == 0 {
		absentNodes = max(absentNodes, 1) // report the rejection even if the cluster has no nodes
	}
	if status := statuses.AbsentNodesStatus(); status != nil && absentNodes > 0 {
		c.add(status, absentNodes)
	}
}

// addListedStatuses counts the rejected nodes through the methods of fwk.NodeToStatusReader. It is slower than addExplicitStatuses.
func (c *rejectionCounter) addListedStatuses(statuses fwk.NodeToStatusReader, nodes fwk.NodeInfoLister) {
	for _, code := range []fwk.Code{fwk.Unschedulable, fwk.UnschedulableAndUnresolvable} {
		nodeInfos, err := statuses.NodesForStatusCode(nodes, code)
		if err != nil {
			continue // leave these nodes out
		}
		for _, nodeInfo := range nodeInfos {
			c.add(statuses.Get(nodeInfo.Node().Name), 1)
		}
	}
}

// add counts nodeCount nodes that were rejected with the status.
func (c *rejectionCounter) add(status *fwk.Status, nodeCount int32) {
	cause := rejectionCause{plugin: status.Plugin()}
	// A status has several reasons if several resources are insufficient. The first reason is enough to decide whether a new node helps.
	if reasons := status.Reasons(); len(reasons) > 0 {
		cause.reason = reasons[0]
	}
	if cause != c.lastCause {
		c.flush()
		c.lastCause = cause
	}
	c.unflushed += nodeCount
}

func (c *rejectionCounter) flush() {
	if c.unflushed > 0 {
		c.counts[c.lastCause] += c.unflushed
	}
	c.unflushed = 0
}

// rejections returns one Rejection for each cause, in no particular order.
func (c *rejectionCounter) rejections() []podneeds.Rejection {
	c.flush()
	rejections := make([]podneeds.Rejection, 0, len(c.counts))
	for cause, nodeCount := range c.counts {
		rejections = append(rejections, podneeds.Rejection{Plugin: cause.plugin, Reason: cause.reason, Nodes: nodeCount})
	}
	return rejections
}

// IsGangInBackoff reports whether the pod was rejected only because the Coscheduling plugin has put its gang in back-off after a recent
// failure.
func IsGangInBackoff(rejections []podneeds.Rejection) bool {
	if len(rejections) != 1 {
		return false
	}
	return rejections[0].Plugin == "Coscheduling" && strings.Contains(rejections[0].Reason, "failed recently")
}

// FiltersHaveRun reports whether the scheduling cycle reached the Filter plugins. If a PreFilter plugin rejected the pod, there are no
// per-node statuses.
func FiltersHaveRun(statuses fwk.NodeToStatusReader) bool {
	explicit, ok := statuses.(explicitStatuses)
	return ok && explicit.Len() > 0
}
