package pass

import (
	"cmp"
	"maps"
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// schedule has the future of the nodes for one pass. Each workload adds itself in its turn.
type schedule struct {
	*timeline.Timeline
	cluster *cluster
	ends    *workloads.Ends
	// launchTimeout is the longest of all checks. It bounds the launches of offerings that state no time.
	launchTimeout time.Duration
	// searches counts the workloads for which a slot was looked for, by ClusterQueue.
	searches map[kueue.ClusterQueueReference]int
	// isCut is true once a queue has more than maxStarts searches. The nodes of its other workloads have no known future.
	isCut bool
}

// maxStarts is how many workloads of a ClusterQueue are shown a start. The start of a later one would change with each job that ends.
const maxStarts = 50

// newSchedule returns the schedule with the workloads that have passed.
func (r *round) newSchedule() *schedule {
	s := &schedule{cluster: r.cluster, ends: r.cluster.owners().Ends(r.now), searches: map[kueue.ClusterQueueReference]int{}}
	for _, check := range r.cluster.Checks {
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
	return s
}

// launchOf returns how long the launch of a node of one of the hints takes at most.
func (s *schedule) launchOf(hints ...*assess.Hint) (longest time.Duration) {
	for _, h := range hints {
		longest = max(longest, cmp.Or(timeline.LaunchBound(h.Ready), s.launchTimeout))
	}
	return longest
}

func (s *schedule) hintOf(n *fit.Node) *assess.Hint {
	hints := s.cluster.hints
	if i := slices.IndexFunc(hints, func(h assess.Hint) bool { return h.Template.Yields(n.Labels) }); i >= 0 {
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
		if podneeds.IsManaged(empty.Labels) {
			if h := s.hintOf(empty); h != nil && h.Stock != fleetv1alpha1.StockUnknown {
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
		return h == nil || h.Stock == fleetv1alpha1.StockUnknown
	})
}

// pools returns the known stock.
func (s *schedule) pools(now time.Time) (pools []timeline.Pool) {
	for i := range s.cluster.hints {
		h := &s.cluster.hints[i]
		if h.Stock == fleetv1alpha1.StockUnknown || h.Availability == fleetv1alpha1.AvailabilityNone || !h.Fresh(now, fleetv1alpha1.DefaultCheckStaleAfter) {
			continue
		}
		node := *h.Node()
		node.Taints = h.Template.Taints
		pools = append(pools, timeline.Pool{State: timeline.State{Node: node}, Machines: h.Count, Launch: s.launchOf(h)})
	}
	return pools
}
