package drain

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// closer cordons the nodes of Feed.Closed, and uncordons them when the feed no longer lists them.
type closer struct {
	// busy has the nodes whose action has no result yet.
	busy map[string]bool
	// No node is opened before retryAt. The nodes to close are searched for at searchAt.
	retryAt, searchAt time.Time
}

func (c *closer) run(s *step) {
	wanted := func(node *corev1.Node) bool {
		_, listed := slices.BinarySearch(s.feed.Closed, machineOf(node))
		return listed && capacity.DoNotDrainReason(node) == ""
	}
	done := 0
	for _, node := range sortedNodes(s.view.Closed()) {
		if wanted(node) {
			done++
		} else if s.reached(c.retryAt) {
			c.act(s, Reopen, node)
		}
	}
	if done >= len(s.feed.Closed) || !s.reached(c.searchAt) {
		return
	}
	c.searchAt = s.now.Add(s.config.RetryPeriod.Duration)
	for _, node := range sortedNodes(s.view.Nodes()) {
		if wanted(node) && !node.Spec.Unschedulable {
			c.act(s, Close, node)
		}
	}
}

func (c *closer) act(s *step, verb Verb, node *corev1.Node) {
	if !c.busy[node.Name] && s.drains[node.Name] == nil && !s.ending(node) {
		c.busy[node.Name] = true
		s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}})
	}
}

func (c *closer) finish(a *Action, retryAt time.Time) {
	delete(c.busy, a.Node.Name)
	if a.Err != nil {
		c.retryAt = retryAt
	}
}

func sortedNodes(nodes []*corev1.Node) []*corev1.Node {
	return slices.SortedFunc(slices.Values(nodes), func(a, b *corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
}
