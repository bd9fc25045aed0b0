package admission

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/timeline"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// This file finds the latest time at which a waiting workload starts.

// schedule has the future of the nodes for one pass. Each workload adds itself in its turn.
type schedule struct {
	*timeline.Timeline
	cluster *cluster
	ends    *workloads.Ends
	// launchTimeout is the longest of all checks. It bounds the launches of offerings that state no time.
	launchTimeout time.Duration
}

// newSchedule returns the schedule with the workloads that have passed.
func (r *round) newSchedule(ctx context.Context) (*schedule, error) {
	var all kueue.WorkloadList
	if err := booking.List(ctx, r.client, []client.ObjectList{&all}); err != nil {
		return nil, err
	}
	s := &schedule{cluster: r.cluster, ends: workloads.EndsOf(all.Items, r.now)}
	for _, check := range r.cluster.checks {
		s.launchTimeout = max(s.launchTimeout, check.Config.LaunchTimeout.Duration)
	}
	s.launchTimeout = cmp.Or(s.launchTimeout, fleetv1alpha1.DefaultCheckLaunchTimeout)
	s.Timeline = timeline.New(r.now, func() ([]timeline.Node, []timeline.Pool) { return s.nodes(), s.pools(r.now) })
	admitted := r.now.Add(timeline.Admission)
	for _, b := range r.booked {
		end := timeline.Never
		if b.Workload != nil {
			end = workloads.End(b.Workload, admitted)
		}
		s.Occupy(b.PodSets, end)
	}
	for _, key := range slices.Sorted(maps.Keys(r.admitted)) {
		if a := r.admitted[key]; len(a.lacking) > 0 {
			s.Occupy(a.lacking, workloads.End(a.object, admitted))
		}
	}
	return s, nil
}

// launchOf returns how long the launch of a node of one of the hints takes at most.
func (s *schedule) launchOf(hints ...*Hint) (longest time.Duration) {
	for _, h := range hints {
		longest = max(longest, cmp.Or(timeline.LaunchBound(h.Ready), s.launchTimeout))
	}
	return longest
}

func (s *schedule) hintOf(n *fit.Node) *Hint {
	hints := s.cluster.hints
	if i := slices.IndexFunc(hints, func(h Hint) bool { return h.Template.Yields(n.Labels) }); i >= 0 {
		return &hints[i]
	}
	return nil
}

// nodes returns the Ready nodes, and those whose machines have been launched.
func (s *schedule) nodes() (nodes []timeline.Node) {
	states := s.ends.States(s.cluster.Cluster)
	for _, empty := range s.cluster.emptied() {
		n := timeline.Node{States: states[empty.Name], Empty: empty}
		// The autoscaler reclaims an idle node. Only on an unknown stock does a workload that collects keep it.
		if capacity.IsManaged(empty.Labels) {
			if h := s.hintOf(empty); h != nil && h.stock != fleetv1alpha1.StockUnknown {
				n.Launch = s.launchOf(h)
			}
		}
		nodes = append(nodes, n)
	}
	isReady := func(u fleetv1alpha1.UpcomingNode) bool {
		return u.Status.NodeRef != nil && states[u.Status.NodeRef.Name] != nil
	}
	for _, coming := range nodesOf(s.cluster, slices.DeleteFunc(s.certain(s.cluster.Upcoming), isReady)) {
		if h := s.hintOf(coming); h != nil {
			nodes = append(nodes, timeline.Node{States: []timeline.State{{Node: *coming}}, Launch: s.launchOf(h)})
		}
	}
	return nodes
}

// certain leaves out the upcoming nodes for which a cloud may have no machine.
func (s *schedule) certain(upcoming []fleetv1alpha1.UpcomingNode) []fleetv1alpha1.UpcomingNode {
	return slices.DeleteFunc(slices.Clone(upcoming), func(u fleetv1alpha1.UpcomingNode) bool {
		if u.Status.Phase != fleetv1alpha1.UpcomingNodeProvisioning {
			return false
		}
		h := s.hintOf(&fit.Node{Labels: u.Spec.Labels})
		return h == nil || h.stock == fleetv1alpha1.StockUnknown
	})
}

// pools returns the known stock.
func (s *schedule) pools(now time.Time) (pools []timeline.Pool) {
	for i := range s.cluster.hints {
		h := &s.cluster.hints[i]
		if h.stock == fleetv1alpha1.StockUnknown || h.Availability == fleetv1alpha1.AvailabilityNone || !h.Fresh(now, fleetv1alpha1.DefaultCheckStaleAfter) {
			continue
		}
		node := *h.node()
		node.Taints = h.Template.Taints
		pools = append(pools, timeline.Pool{State: timeline.State{Node: node}, Machines: h.Count, Launch: s.launchOf(h)})
	}
	return pools
}

// foresee finds the start of a workload that stays in its flavors, and adds the workload to the schedule.
func (it *waiter) foresee(a *assessment, world World) {
	h, now := it.history, world.Now
	if a.outlook >= certainStock {
		world.schedule.Occupy(it.podSets(), workloads.End(it.object, now.Add(timeline.Admission)))
		return
	}
	slot, unknown := it.findSlot(a, world)
	protected := a.outlook == launchFirst || a.reason == reasonCollecting || a.reason == reasonPodsTerminating
	var patience time.Duration
	if h.protected && protected {
		patience = timeline.Patience
	}
	h.start.Follow(slot, unknown == "", now, patience)
	h.protected = protected
	h.scheduled = h.start.Made() && (h.scheduled || a.reason == ReasonCapacityShort || a.reason == reasonCollecting)
	if len(slot.Nodes()) > 0 {
		h.awaited = slot.Nodes()
	}
	if !h.scheduled || !protected || it.w.strictQueue != "" {
		h.firmSince = time.Time{}
	} else if a.reason == reasonCollecting {
		h.firmSince = cmp.Or(h.firmSince, now)
	}
	switch other := it.otherCheck(); {
	case !h.start.Made():
		it.start = timeline.Unknown(cmp.Or(unknown, "its launch takes longer than expected"))
	case other != "":
		it.start = timeline.Unknown("it also waits for the check " + other)
	case protected:
		it.start = h.start.Starts()
	case it.w.collectsFrom().After(now) && !it.w.hasPods:
		it.start = h.start.Unless("later workloads may overtake it until " + timeline.Format(it.w.collectsFrom()))
	default:
		it.start = h.start.Unless("later workloads may overtake it")
	}
}

// otherCheck returns the name of another check that is not Ready; empty if there is none.
func (it *waiter) otherCheck() string {
	for _, s := range it.object.Status.AdmissionChecks {
		if string(s.Name) != it.check && s.State != kueue.CheckStateReady {
			return string(s.Name)
		}
	}
	return ""
}

// findSlot books the workload, and returns its slot, or why that is unknown.
func (it *waiter) findSlot(a *assessment, world World) (slot timeline.Slot, unknown string) {
	s, sets := world.schedule, it.podSets()
	if a.outlook == launchFirst {
		return it.launchSlot(a, world)
	}
	it.history.launched = time.Time{}
	switch {
	case !slices.Contains([]string{ReasonCapacityShort, reasonCollecting, reasonPodsTerminating}, a.reason):
		return slot, "the end of other pods would not help it"
	case a.reason == ReasonCapacityShort && !it.history.hasFitted(world.Now) && !world.emptied.of(it.check, &it.w).suffices(a):
		return slot, "the nodes and the free stock are too few"
	}
	found := false
	if s.ends.Any() || a.reason == reasonPodsTerminating {
		slot, found = s.Earliest(sets, timeline.Stock(!a.declined))
	}
	if found && !slot.Free.After(world.Now) && !a.deferred { // the assessment has shown that it cannot have this stock
		slot, found = s.Earliest(sets, timeline.OnlyNodes)
		found = found && slot.Free.After(world.Now)
	}
	switch {
	case found:
		s.Book(sets, slot, workloads.End(it.object, slot.Start.Add(timeline.Admission)))
		return slot, ""
	case s.Exhausted():
		return slot, "too many workloads come before it"
	}
	s.Block(sets)
	return slot, timeline.NoSlot
}

// launchSlot is findSlot for a workload that waits for a launch.
func (it *waiter) launchSlot(a *assessment, world World) (slot timeline.Slot, unknown string) {
	s, h := world.schedule, it.history
	own, _ := upcomingOf(s.cluster, []*item{it.item})
	if a.found < a.wanted || len(s.certain(own)) < len(own) {
		h.launched = time.Time{}
		s.Occupy(it.podSets(), workloads.End(it.object, world.Now.Add(it.launchTime(world)+timeline.Admission)))
		return slot, "not all of its machines have been launched"
	}
	h.launched = cmp.Or(h.launched, world.Now)
	slot = timeline.Slot{Free: h.launched, Start: h.launched.Add(it.launchTime(world))}
	s.Occupy(it.podSets(), workloads.End(it.object, slot.Start.Add(timeline.Admission)))
	return slot, ""
}

// launchTime returns how long the launch of the workload's nodes takes at most.
func (it *waiter) launchTime(world World) time.Duration {
	var hints []*Hint
	s := newStock(&it.w, world)
	for _, set := range it.w.concerned() {
		hints = append(hints, slices.DeleteFunc(s.matching(set), func(h *Hint) bool {
			pods, _ := h.node().Fits(set.onHint())
			return pods == 0
		})...)
	}
	return world.schedule.launchOf(hints...)
}
