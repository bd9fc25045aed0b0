package scaledown

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal/drain"
	drainwire "github.com/drover-sh/drover/internal/removal/drain/wire"
)

// manage processes the feed like the manager.
func (c *cluster) manage() {
	feed := c.engine.Feed(c.now, clusterID)
	for _, m := range feed.Machines {
		if n := c.nodes[m.Id]; n != nil && !n.ready() {
			clear(n.plan)
			maps.Copy(n.plan, m.Plan)
			if !n.readyAt.After(c.now) {
				n.object.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
				c.engine.Report(c.now, clusterID, []autoscaler.Observation{
					{ID: n.ID, State: autoscaler.ObservedRegistered, NodeName: n.ID},
					{ID: n.ID, State: autoscaler.ObservedReady, NodeName: n.ID, Allocatable: n.Allocatable}})
			}
		}
	}
	c.retiring = map[string]bool{}
	for _, m := range feed.Retiring {
		c.retiring[m.Id] = true
	}
	c.drain(feed)
}

// drain steps the manager's state machine until it has no actions. All of them succeed at once.
func (c *cluster) drain(msg *fleetpb.FeedState) {
	feed, problems := drainwire.FeedFromProto(msg)
	if len(problems) > 0 {
		c.t.Fatal(problems)
	}
	var done []*drain.Action
	for first := true; first || len(done) > 0; first = false {
		out := c.drainer.Step(c.now, feed, view{c}, done)
		done = out.Actions
		for _, a := range out.Actions {
			c.carryOut(a)
		}
		for _, r := range out.Reports {
			c.engine.Report(c.now, clusterID, []autoscaler.Observation{{ID: r.Machine, State: string(r.State), NodeName: r.Node.Name,
				ReclaimID: r.Instruction.ID, Message: r.Refusal}})
		}
	}
}

func (c *cluster) carryOut(a *drain.Action) {
	switch n := c.nodes[a.Node.Name]; a.Verb {
	case drain.Cordon:
		drain.MarkCordoned(n.object, a.Instruction.ID, c.now)
	case drain.Uncordon:
		drain.MarkUncordoned(n.object)
	case drain.EvictAll, drain.EvictEach:
		for _, evicted := range a.Pods {
			p := n.pods[evicted.Name]
			p.moves = append(p.moves, c.now.Sub(epoch).String()+" "+n.ID)
			c.unbind(p)
			p.object.CreationTimestamp.Time = c.now // it stands for its replacement
			c.evictions++
		}
	}
}

// view implements drain.View.
type view struct{ *cluster }

func (v view) Nodes() (nodes []*corev1.Node) {
	for _, n := range v.order {
		nodes = append(nodes, n.object)
	}
	return nodes
}

func (v view) Tainted() (nodes []*corev1.Node) {
	for _, n := range v.order {
		if drain.ReclaimOf(n.object) != "" {
			nodes = append(nodes, n.object)
		}
	}
	return nodes
}

func (v view) PodsOn(node string) (pods []*corev1.Pod) {
	for _, p := range v.nodes[node].pods {
		pods = append(pods, p.object)
	}
	return pods
}

func (v view) Pending() (pods []*corev1.Pod) {
	for _, p := range v.pending() {
		pods = append(pods, p.object)
	}
	return pods
}

func (view) WithDevices(node *corev1.Node) *corev1.Node { return node }

func (view) Fit() fit.Cluster { return fit.Cluster{} }

// The pods of this cluster are never Ready, so none waits for a successor.
func (view) Node(string) *corev1.Node               { return nil }
func (view) Released() []*corev1.Pod                { return nil }
func (view) PodsOf(eviction.Workload) []*corev1.Pod { return nil }
func (view) Evictions() eviction.Cluster            { return eviction.Cluster{} }

// Steered, Closed and Attached return none: these clusters have no spreads, replace no nodes, and have no volumes.
func (view) Steered() []*corev1.Node { return nil }

func (view) Closed() []*corev1.Node { return nil }

func (view) Attached(string) []string { return nil }
