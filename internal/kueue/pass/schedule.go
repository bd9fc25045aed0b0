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

// schedule predicts when the nodes become free, for one pass. The pass adds each workload when it decides about it.
type schedule struct {
	*timeline.Timeline
	cluster *cluster
	ends    *workloads.Ends
	// launchTimeout is the longest of all checks. It bounds the launches of offerings that state no time.
	launchTimeout time.Duration
	// searches counts the workloads for which a slot was looked for, by ClusterQueue.
	searches map[kueue.ClusterQueueReference]int
	// isTruncated is true once a queue has more than maxStarts searches. The nodes of its other workloads have no known future.
	isTruncated bool
}

// maxStarts is how many workloads of a ClusterQueue are shown a start. The start of a later one would change with each job that ends.
const maxStarts = 50

// newSchedule returns the schedule with the workloads that have passed.
func (p *pass) newSchedule() *schedule {
	s := &schedule{cluster: p.cluster, ends: p.cluster.owners().Ends(p.now), searches: map[kueue.ClusterQueueReference]int{}}
	for _, check := range p.cluster.Checks {
		s.launchTimeout = max(s.launchTimeout, check.Config.LaunchTimeout.Duration)
	}
	s.launchTimeout = cmp.Or(s.launchTimeout, fleetv1alpha1.DefaultCheckLaunchTimeout)
	s.Timeline = timeline.New(p.now, func() ([]timeline.Node, []timeline.Pool) { return s.nodes(), s.pools(p.now) })
	admitted := p.now.Add(timeline.Admission)
	for _, b := range p.booked {
		end := timeline.Never
		if b.Workload != nil {
			end = workloads.End(b.Workload, admitted)
		}
		s.Occupy(b.PodSets, end)
	}
	for _, key := range slices.Sorted(maps.Keys(p.admitted)) {
		if a := p.admitted[key]; len(a.lacking) > 0 {
			s.Occupy(a.lacking, workloads.End(a.object, admitted))
		}
	}
	return s
}

// launchOf returns how long the launch of a node of one of the offerings takes at most.
func (s *schedule) launchOf(offerings ...*assess.Offering) (longest time.Duration) {
	for _, o := range offerings {
		longest = max(longest, cmp.Or(timeline.LaunchBound(o.ProvisioningTime), s.launchTimeout))
	}
	return longest
}

func (s *schedule) offeringOf(n *fit.Node) *assess.Offering {
	offerings := s.cluster.offerings
	if i := slices.IndexFunc(offerings, func(o assess.Offering) bool { return o.Template.Yields(n.Labels) }); i >= 0 {
		return &offerings[i]
	}
	return nil
}

// nodes returns the Ready nodes, and those whose machines have been launched.
func (s *schedule) nodes() (nodes []timeline.Node) {
	states := s.ends.States(s.cluster.Cluster)
	for _, empty := range s.cluster.nodesAfterJobs() {
		n := timeline.Node{States: states[empty.Name], Empty: empty}
		// The autoscaler reclaims an idle node. Only on an unknown stock does a workload that collects keep it.
		if podneeds.IsManaged(empty.Labels) {
			if o := s.offeringOf(empty); o != nil && o.Stock != fleetv1alpha1.StockUnknown {
				n.Launch = s.launchOf(o)
			}
		}
		nodes = append(nodes, n)
	}
	isReady := func(u fleetv1alpha1.UpcomingNode) bool {
		return u.Status.NodeRef != nil && states[u.Status.NodeRef.Name] != nil
	}
	for _, coming := range nodesOf(s.cluster, slices.DeleteFunc(s.certain(s.cluster.Upcoming), isReady)) {
		if o := s.offeringOf(coming); o != nil {
			nodes = append(nodes, timeline.Node{States: []timeline.State{{Node: *coming}}, Launch: s.launchOf(o)})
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
		o := s.offeringOf(&fit.Node{Labels: u.Spec.Labels})
		return o == nil || o.Stock == fleetv1alpha1.StockUnknown
	})
}

// pools returns the known stock.
func (s *schedule) pools(now time.Time) (pools []timeline.Pool) {
	for i := range s.cluster.offerings {
		o := &s.cluster.offerings[i]
		if o.Stock == fleetv1alpha1.StockUnknown || o.Availability == fleetv1alpha1.AvailabilityNone || !o.Fresh(now, fleetv1alpha1.DefaultCheckStaleAfter) {
			continue
		}
		node := *o.Node()
		node.Taints = o.Template.Taints
		pools = append(pools, timeline.Pool{State: timeline.State{Node: node}, Machines: o.Count, Launch: s.launchOf(o)})
	}
	return pools
}
