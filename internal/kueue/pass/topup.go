package pass

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/victims"
)

// This file serves a preemptor that needs both the nodes of victims and new ones. The new nodes are launched first, so a launch that fails
// has cost no eviction. Once they are Ready, findVictims finds that the victims are enough.

// topUp has the spare requests for these new nodes. A workload tries one each time that it gets quota.
type topUp struct {
	pods nodefit.PodSet
	// domain has the label of the rack or zone of the victims, if the pods have to share one.
	domain labels.Set
	// until is when it is given up, unless a node is on its way by then, or a machine on its way back to the stock.
	until time.Time
}

const topUpTimeout = 2 * inflight.Settle

func (u *topUp) isActive(now time.Time) bool { return u != nil && now.Before(u.until) }

// updateTopUp keeps a workload with a top-up from launching all of its nodes again, as the counts still suggest.
func (e *entry) updateTopUp() {
	u := e.history.topUp
	if !u.isActive(e.world.Now) {
		return
	}
	if slices.ContainsFunc(e.pass.cluster.Upcoming, func(n fleetv1alpha1.UpcomingNode) bool {
		return n.Status.Phase != fleetv1alpha1.UpcomingNodeFailed && u.pods.Profile.MatchesLabels(n.Spec.Labels)
	}) {
		u.until = e.world.Now.Add(topUpTimeout)
	}
	e.pass.requeueAt(e.world.Now.Add(inflight.Settle))
	if a := &e.assessment; a.Outlook == assess.LaunchFirst && a.Found < a.Wanted {
		a.Outlook = assess.NoCapacity
		a.Reason = assess.ReasonCapacityShort
		a.Launch = assess.Declined
		a.Nodes = nil
		a.AfterPodsLeave = assess.AfterPodsLeave(&e.w, a, e.world)
	}
}

// awaitTopUp is called if no victims are enough alone. It begins a top-up if that could help, and lets the workload wait while it lasts.
func (e *entry) awaitTopUp(policy *victims.Policy) {
	if e.history.topUp == nil {
		e.history.topUp = e.planTopUp(policy)
	}
	if !e.history.topUp.isActive(e.world.Now) {
		return
	}
	// Such a machine has no UpcomingNode, and would be removed again without the requests.
	if u := e.history.topUp; e.expectsMachines(u.domain.AsSelector()) {
		u.until = e.world.Now.Add(topUpTimeout)
	}
	e.pass.requeueAt(e.world.Now.Add(inflight.Settle))
	after := e.assessment
	after.Nodes = nil
	after.Reason = assess.ReasonPodsTerminating
	after.Text = e.w.NeedsText() + "some of its nodes are launched first, and then it preempts other workloads for the rest"
	e.assessment.AfterPodsLeave = &after
	e.topsUp = true
}

// planTopUp returns nil unless victims and the stock together may be enough for a workload with one pod set.
func (e *entry) planTopUp(policy *victims.Policy) *topUp {
	concerned := e.w.ConcernedSets()
	if len(concerned) != 1 || !slices.ContainsFunc(e.assessment.Offerings, func(o *assess.Offering) bool { return o.Count > 0 }) {
		return nil
	}
	nodes := nodesOfPreemptor{entry: e, withStock: true}
	found := policy.Choose(nodes)
	if len(found) == 0 {
		return nil
	}
	vacated := sets.New[string]()
	for _, wl := range found {
		for _, pod := range e.pass.cluster.podsByWorkload()[wl.UID] {
			vacated.Insert(pod.Spec.NodeName)
		}
	}
	set := e.podSets()[0]
	domain := labels.Set{}
	for _, share := range nodefit.Shares(nodes.without(found).Room) {
		if vacated.Has(share.Node.Name) {
			set.Count -= share.Pods
		}
		if key := assess.TopologyKey(concerned); key != "" {
			domain[key] = share.Node.Labels[key]
		}
	}
	pods := nodefit.PodSet{Name: set.Name, Profile: podsets.Select(set.Profile, domain), Count: set.Count}
	return &topUp{pods: pods, domain: domain, until: e.world.Now.Add(topUpTimeout)}
}
