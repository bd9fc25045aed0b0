package pass

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// newWorld returns the state of the fleet in which only the reserved stock is taken.
func (p *pass) newWorld() assess.World {
	c := p.cluster
	now := p.now
	w := assess.World{Offerings: c.offerings, Incomplete: !inflight.Complete(c.Available), OfferingDeletedAt: p.offeringDeletedAt, Now: now, Random: c.Random}
	w.Cache = &assess.Cache{}
	w.FixedNodes = c.FixedNodes
	coming := nodesOf(c, c.Upcoming)
	launched, others := upcomingOf(c, p.queue.waiting)
	w.Taken = p.Ledger.Begin(ledger.Nodes{
		Ready: c.Room(booking.IsReady).Members(), Launched: among(coming, launched), Upcoming: among(coming, others),
		Lags:    c.lags,
		Vacated: func(victims ledger.Victims) []*fit.Node { return c.vacated(victims, now) },
	}, now)
	w.AfterJobsEnd = assess.NewForecast(p.worldOfServices)
	w.Nodes = c.nodeTemplates()
	return w
}

// describeNodes returns assess.World.Nodes.
func (c *cluster) describeNodes() (nodes []podneeds.Template) {
	for _, n := range c.Nodes() {
		nodes = append(nodes, podneeds.Template{Labels: n.Labels, Allocatable: whenHealthy(n)})
	}
	return nodes
}

// worldOfServices returns the world when all jobs have ended. It also has the pods of admitted services that have no node yet.
func (p *pass) worldOfServices() assess.World {
	world := p.cluster.worldWith(p.cluster.readyWith(p.cluster.owners().IsService))
	for _, key := range slices.Sorted(maps.Keys(p.admitted)) {
		if a := p.admitted[key]; len(a.lacking) > 0 && workloads.IsServiceWorkload(a.object) {
			assess.NewAdmittedPlacer(&a.w, a.lacking, world).AssumeAll()
		}
	}
	return world
}

// whenHealthy returns the allocatable resources of a node with all of its devices.
func whenHealthy(n *corev1.Node) capacity.Resources {
	resources := capacity.ResourcesOf(n.Status.Allocatable)
	for name, amount := range n.Status.Capacity {
		if describe.IsDevice(name) {
			resources[name] = max(resources[name], amount.Value())
		}
	}
	return resources
}

// worldWith returns a world in which these nodes and the upcoming ones are Ready, and nothing is assumed.
func (c *cluster) worldWith(ready []*fit.Node) assess.World {
	// For a moment, a machine is both Ready and upcoming.
	arrived := map[string]bool{}
	for _, n := range ready {
		arrived[cmp.Or(n.Labels[fleetv1alpha1.LabelMachine], n.Labels[fleetv1alpha1.LabelProvisioned])] = true
	}
	nodes := slices.Concat(ready, slices.DeleteFunc(nodesOf(c, c.Upcoming), func(n *fit.Node) bool { return arrived[n.Name] }))
	return assess.World{Offerings: c.offerings, FixedNodes: c.FixedNodes, Now: c.Now, Taken: ledger.New().Begin(ledger.Nodes{Ready: nodes}, c.Now)}
}

// readyWith returns the Ready nodes with only some of their pods.
func (c *cluster) readyWith(stays func(*corev1.Pod) bool) []*fit.Node {
	then := *c.Cluster
	then.Pods = slices.DeleteFunc(slices.Clone(c.Pods), func(pod *corev1.Pod) bool { return !stays(pod) })
	return then.Room(booking.IsReady).Members()
}

// among returns the nodes that have the name of one of the upcoming nodes.
func among(nodes []*fit.Node, upcoming []fleetv1alpha1.UpcomingNode) []*fit.Node {
	names := map[string]bool{}
	for i := range upcoming {
		names[upcoming[i].Name] = true
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(n *fit.Node) bool { return !names[n.Name] })
}

// upcomingOf divides the upcoming nodes into those that are launched for waiting workloads, and the others. A node without a plan is in both.
func upcomingOf(c *cluster, waiting []*item) (launched, others []fleetv1alpha1.UpcomingNode) {
	if len(c.Upcoming) == 0 {
		return nil, nil
	}
	needs := map[string]bool{}
	for _, it := range waiting {
		for _, cr := range c.Requests[it.w.Key] {
			if profile, err := podneeds.ProfileOf(cr); err == nil {
				needs[profile.ID()] = true
			}
		}
	}
	for _, u := range c.Upcoming {
		ours := false
		for need := range u.Spec.Plan {
			ours = ours || needs[need]
		}
		if ours || len(u.Spec.Plan) == 0 {
			launched = append(launched, u)
		}
		if !ours {
			others = append(others, u)
		}
	}
	return launched, others
}

// nodesOf returns the upcoming nodes that may still come, and are not counted as Ready nodes yet.
func nodesOf(c *cluster, upcoming []fleetv1alpha1.UpcomingNode) []*fit.Node {
	var nodes []fit.Node
	for i := range upcoming {
		u := &upcoming[i]
		if u.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && u.Status.Phase != fleetv1alpha1.UpcomingNodeReady {
			nodes = append(nodes, c.UpcomingNode(u))
		}
	}
	return nodefit.New(nodes).Members()
}
