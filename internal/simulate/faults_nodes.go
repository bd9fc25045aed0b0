package simulate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// unreachableToleration is how long Kubernetes leaves a pod on an unreachable node by default.
const unreachableToleration = 5 * time.Minute

const (
	// nodeMonitorGrace is how long a Node stays Ready after its kubelet's last heartbeat.
	nodeMonitorGrace = 50 * time.Second
	// orphanedFor is how long the pods of a deleted Node stay. Kubernetes looks for them every 20 seconds, and then waits for 40.
	orphanedFor = 50 * time.Second
)

// crash ends a machine without notice. No cloud controller deletes its Node.
func (cl *cloud) crash(c *cluster, n *node) {
	n.crashed = true
	cl.terminate(provider.Ref{ID: n.machine, Cluster: c.ID})
	c.agenda.after(nodeMonitorGrace, func() {
		if c.nodes[n.Name] == n {
			cutOff(c, n)
		}
	})
}

// randomNodes returns up to n of the autoscaler's nodes that are in service.
func randomNodes(c *cluster, n int) []*node {
	nodes := slices.DeleteFunc(c.sortedNodes(), func(n *node) bool { return n.machine == "" || n.dead() || n.Spec.Unschedulable })
	c.random.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
	return nodes[:min(len(nodes), n)]
}

// cordon cordons a node as an administrator does, and returns the reverse.
func cordon(c *cluster, n *node) (undo func()) {
	c.changeNode(n, func(node *corev1.Node) { node.Spec.Unschedulable = true })
	return func() {
		if c.nodes[n.Name] == n {
			c.changeNode(n, func(node *corev1.Node) { node.Spec.Unschedulable = false })
		}
	}
}

// openNodes acts as an administrator who looks at the cluster once a minute, and opens the nodes that Drover has cordoned.
//
// The chart's admission policy refuses that for a drained node. The administrator overrides the refusal only while the provider or the store
// fails, as the machine is not terminated then.
func openNodes(c *cluster, f *Fault, fleet *faults) {
	if !slices.Contains(c.faults, f) {
		return
	}
	overrides := fleet.has(providerFails) || fleet.has(stateUnwritable)
	for _, n := range c.sortedNodes() {
		refused := drain.Drained(n.Node) && !overrides
		if drain.ReclaimOf(n.Node) != "" && !refused {
			delete(c.drains.tainted, n.Name)
			c.changeNode(n, drain.MarkUncordoned)
			c.manager.repeat(n)
			c.manager.heard = false
		}
	}
	c.agenda.after(time.Minute, func() { openNodes(c, f, fleet) })
}

func (n *node) dead() bool { return n.outages > 0 }

// cutOff makes a node unreachable, and returns the reverse. Its pods are not Ready. Those that are deleted stay until it is back, or gone.
func cutOff(c *cluster, n *node) (undo func()) {
	n.outages++
	if n.outages == 1 {
		setReady(c, n, corev1.ConditionUnknown)
		for _, p := range n.pods {
			losePod(c, p)
		}
	}
	return func() {
		n.outages--
		if n.dead() || c.nodes[n.Name] != n {
			return
		}
		setReady(c, n, corev1.ConditionTrue)
		for _, p := range slices.Clone(n.pods) {
			if p.phase == stopping {
				c.removePod(p)
			} else {
				c.finishStart(p)
			}
		}
	}
}

func setReady(c *cluster, n *node, status corev1.ConditionStatus) {
	c.changeNode(n, func(node *corev1.Node) {
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status, LastTransitionTime: metav1.NewTime(c.now())}}
		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnreachable })
		if status != corev1.ConditionTrue {
			node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoSchedule})
		}
	})
}

func losePod(c *cluster, p *pod) {
	if p.workload == nil || p.phase == stopping {
		return
	}
	c.enter(p, starting)
	c.change(p, func(pod *corev1.Pod) { pod.Status.Conditions = c.conditions(false) })
	since := p.since
	c.agenda.after(unreachableToleration, func() {
		if p.since.Equal(since) && p.node.dead() {
			c.deletePod(p)
		}
	})
}
