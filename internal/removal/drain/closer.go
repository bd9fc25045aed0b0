package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// reopenPeriod is how long a node stays open after a pending pod needed it. Similar pods are likely to follow in that time.
const reopenPeriod = 10 * time.Minute

// closer keeps new pods off the nodes in Feed.Closed by tainting them. It leaves a node open while closing it would harm a pod.
type closer struct {
	// inFlight is the set of nodes whose Close or Reopen action has no result yet.
	inFlight map[string]bool
	// openUntil maps a node's name to the earliest time to close the node again. A node gets an entry when a pending pod needs it.
	openUntil map[string]time.Time
	// retryAt delays the next attempt after a failed action. It applies only when a node is reopened because the autoscaler no longer wants
	// it closed.
	retryAt time.Time
	// nextCheckAt is when to check again whether the nodes in Feed.Closed can be closed, or must be open.
	nextCheckAt time.Time
}

func newCloser() closer {
	return closer{inFlight: map[string]bool{}, openUntil: map[string]time.Time{}}
}

// run reopens the closed nodes that are no longer in Feed.Closed. Once per RetryPeriod, it also closes or reopens the nodes that are in
// that list.
func (c *closer) run(s *step) {
	for _, node := range sortedNodes(s.view.Closed()) {
		if !s.isListedAsClosed(node) && s.reachedOrRequeue(c.retryAt) {
			c.startAction(s, Reopen, node, "")
		}
	}
	if len(s.feed.Closed) == 0 || !s.reachedOrRequeue(c.nextCheckAt) {
		return
	}
	c.nextCheckAt = s.now.Add(s.config.RetryPeriod.Duration)
	s.requeueAt(c.nextCheckAt)
	c.checkListedNodes(s, filter(sortedNodes(s.view.Nodes()), s.isListedAsClosed))
}

// isListedAsClosed reports whether the feed asks to close the node.
//
// For a node that is closed with a cordon, the result is false, so that the closer removes the cordon. A later check
// closes the node again with the taint.
func (s *step) isListedAsClosed(node *corev1.Node) bool {
	_, listed := slices.BinarySearch(s.feed.Closed, machineOf(node))
	return listed && !isClosedByCordon(node)
}

// checkListedNodes closes the nodes that the autoscaler wants closed, and reopens those that have to be open. A node has to be open if a
// pending pod or a DaemonSet needs it, or if it could never be drained anyway.
func (c *closer) checkListedNodes(s *step, nodes []*corev1.Node) {
	maps.DeleteFunc(c.openUntil, func(_ string, until time.Time) bool { return !s.now.Before(until) })
	pendingPodReasons := findNodesNeededByPendingPods(s, nodes)
	daemonSets := daemonSetsBlockedByClosing(s.workloads.cluster)
	for _, node := range nodes {
		if pendingPodReasons[node.Name] != "" {
			c.openUntil[node.Name] = s.now.Add(reopenPeriod)
		}
		pods := sortedPods(s.view.PodsOn(node.Name))
		protection := ""
		if !s.isStartingNode(node) { // a new node is closed until it has its devices, and not for a drain
			protection = permanentProtectionReason(node, pods)
		}
		refusal := cmp.Or(pendingPodReasons[node.Name], protection, missingDaemonReason(node, pods, daemonSets))
		_, recentlyNeeded := c.openUntil[node.Name]
		mustBeOpen := recentlyNeeded || refusal != ""
		switch {
		case mustBeOpen && Closed(node):
			c.startAction(s, Reopen, node, refusal)
		case !mustBeOpen && !Closed(node):
			c.startAction(s, Close, node, "")
		}
	}
}

// isStartingNode reports whether the node's machine is not ready for its pods yet.
func (s *step) isStartingNode(node *corev1.Node) bool {
	id := machineOf(node)
	return slices.ContainsFunc(s.feed.Starting, func(machine Starting) bool { return machine.ID == id })
}

// permanentProtectionReason returns a reason to leave the node open if an annotation on the node or on one of its pods blocks the drain
// indefinitely. Closing such a node would be useless. It returns "" if there is no such annotation.
//
// The manager has to check this itself, because the autoscaler learns of the annotation only from a later survey.
func permanentProtectionReason(node *corev1.Node, pods []*corev1.Pod) string {
	for _, pod := range pods {
		if !Evictable(pod) || isTerminating(pod) {
			continue
		}
		podInfo := eviction.Of(pod)
		if podInfo.Protection != "" && !podInfo.EndsByItself() {
			return fmt.Sprintf("pod %s %s, and does not end by itself", nameOf(pod), podInfo.Protection)
		}
	}
	return podneeds.DoNotDrainReason(node)
}

// startAction starts a Close or Reopen action. It does nothing if the node has an action in flight, is being drained, or is going away.
func (c *closer) startAction(s *step, verb Verb, node *corev1.Node, refusal string) {
	isDraining := s.drains[node.Name] != nil
	if c.inFlight[node.Name] || isDraining || s.isGoingAway(node) {
		return
	}
	c.inFlight[node.Name] = true
	s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Node: node, Instruction: &Instruction{}, Refusal: refusal})
}

// handleResult records the result of a Close or Reopen action. retryAt is when to try again if the action has failed.
func (c *closer) handleResult(action *Action, retryAt time.Time) {
	delete(c.inFlight, action.Node.Name)
	if action.Err != nil {
		c.retryAt = retryAt
	}
}
