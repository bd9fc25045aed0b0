package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// reopenedFor is how long a node stays open after a pending pod has needed it. More such pods are likely to follow.
const reopenedFor = 10 * time.Minute

// closer taints the nodes of Feed.Closed, except while that would harm a pod.
type closer struct {
	// busy has the nodes whose action has no result yet.
	busy map[string]bool
	// openUntil has the nodes that pending pods have needed.
	openUntil map[string]time.Time
	// No node that the feed has dropped is opened before retryAt. The others are examined at checkAt.
	retryAt, checkAt time.Time
}

func newCloser() closer { return closer{busy: map[string]bool{}, openUntil: map[string]time.Time{}} }

func (c *closer) run(s *step) {
	unlisted := func(node *corev1.Node) bool {
		_, listed := slices.BinarySearch(s.feed.Closed, machineOf(node))
		return !listed || closedByCordon(node)
	}
	for _, node := range sortedNodes(s.view.Closed()) {
		if unlisted(node) && s.reached(c.retryAt) {
			c.act(s, Reopen, node, "")
		}
	}
	if len(s.feed.Closed) == 0 || !s.reached(c.checkAt) {
		return
	}
	c.checkAt = s.now.Add(s.config.RetryPeriod.Duration)
	s.reached(c.checkAt)
	c.check(s, slices.DeleteFunc(sortedNodes(s.view.Nodes()), unlisted))
}

// check closes or opens each of the nodes that the feed lists.
func (c *closer) check(s *step, nodes []*corev1.Node) {
	maps.DeleteFunc(c.openUntil, func(_ string, until time.Time) bool { return !s.now.Before(until) })
	needed := neededNodes(s, nodes)
	daemons := daemonsKeptOut(s.workloads.cluster)
	for _, node := range nodes {
		if needed[node.Name] != "" {
			c.openUntil[node.Name] = s.now.Add(reopenedFor)
		}
		pods := sortedPods(s.view.PodsOn(node.Name))
		refusal := cmp.Or(needed[node.Name], staysAnyway(node, pods), lacksDaemon(node, pods, daemons))
		_, reopened := c.openUntil[node.Name]
		switch open := reopened || refusal != ""; {
		case open && Closed(node):
			c.act(s, Reopen, node, refusal)
		case !open && !Closed(node):
			c.act(s, Close, node, "")
		}
	}
}

// staysAnyway returns why a node would not go if it were closed; empty if it might. An autoscaler of cc418e07 lists such nodes, too.
func staysAnyway(node *corev1.Node, pods []*corev1.Pod) string {
	for _, pod := range pods {
		if terms := eviction.Of(pod); Evictable(pod) && !terminating(pod) && terms.Protection != "" && !terms.EndsByItself() {
			return fmt.Sprintf("pod %s %s, and does not end by itself", nameOf(pod), terms.Protection)
		}
	}
	return capacity.DoNotDrainReason(node)
}

func (c *closer) act(s *step, verb Verb, node *corev1.Node, refusal string) {
	if !c.busy[node.Name] && s.drains[node.Name] == nil && !s.ending(node) {
		c.busy[node.Name] = true
		s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}, Refusal: refusal})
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
