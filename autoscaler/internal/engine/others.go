package engine

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/choices"
)

// others keeps the pending pods for which another autoscaler launches nodes out of the plans.
type others struct {
	*scope
	// launchers has Offering.LaunchedBy for each need with pending pods; it is empty if no other autoscaler launches for the need. It is valid for index and daemons.
	launchers map[string]string
	index     *offeringIndex
	daemons   []capacity.Daemon
	// left is how many pods of each need the plan in progress lacks.
	left map[string]int32
}

// leaveOut removes these pods from the planner's input. Pods that have a place on a new machine keep it: the other autoscaler sees that
// machine, too.
func (s *others) leaveOut(in *plan.Cluster) {
	last := s.launchers
	if s.launchers, s.left = nil, nil; len(s.stock.ofOthers) == 0 {
		return
	}
	if s.index != s.stock.index || !reflect.DeepEqual(s.daemons, in.Daemons) {
		s.index, s.daemons, last = s.stock.index, in.Daemons, nil
	}
	s.launchers, s.left = map[string]string{}, map[string]int32{}
	places, newPlaces := map[string]int32{}, map[string]int32{}
	for i := range in.Machines {
		for id, n := range in.Machines[i].Allotment.Pods {
			if places[id] += n; !in.Machines[i].Settled {
				newPlaces[id] += n
			}
		}
	}
	in.Needs = slices.Clone(in.Needs)
	for i := range in.Needs {
		n := &in.Needs[i]
		if n.Pending == 0 {
			continue
		}
		by, known := last[n.ID]
		if !known {
			by = s.launcherOf(&n.Profile)
		}
		s.launchers[n.ID] = by
		if left := n.Pending - max(0, min(newPlaces[n.ID], places[n.ID]-(n.Count-n.Pending))); by != "" && left > 0 {
			s.left[n.ID] = left
			removePending(n, left)
		}
	}
}

func removePending(n *capacity.Need, pods int32) {
	n.Count, n.Pending, n.Sets = n.Count-pods, n.Pending-pods, slices.Clone(n.Sets)
	for i := range n.Sets {
		set := &n.Sets[i]
		less := min(pods, set.Pending)
		set.Pods, set.Pending = set.Pods-less, set.Pending-less
	}
}

func (s *others) launcherOf(p *capacity.Profile) string {
	for i := range s.stock.ofOthers {
		if o := &s.stock.ofOthers[i]; mayUse(o, s.id) && takesPod(o, o.Domains, p, s.daemons) {
			return o.LaunchedBy
		}
	}
	return ""
}

// explain adds the pods that were left out to the verdicts of the plan.
func (s *others) explain(verdicts []plan.Verdict) {
	for i := range verdicts {
		v := &verdicts[i]
		if left := s.left[v.NeedID]; left > 0 {
			if v.InFlight += left; v.State == plan.VerdictMet {
				v.State = plan.VerdictInFlight
			}
			v.Reason = strings.TrimSuffix(fmt.Sprintf("%s launches the nodes for %d pending pods; %s", s.launchers[v.NeedID], left, v.Reason), "; ")
		}
	}
}

// takesPod reports whether a pod fits on a new node of an offering, beside the DaemonSets, in one of the domains that have stock.
func takesPod(o *provider.Offering, domains []capacity.Domain, p *capacity.Profile, daemons []capacity.Daemon) bool {
	for name, amount := range p.Resources {
		if name != corev1.ResourcePods && amount > o.Allocatable[name] {
			return false
		}
	}
	if !capacity.Tolerates(p.Tolerations, o.Taints) {
		return false
	}
	return slices.ContainsFunc(domains, func(d capacity.Domain) bool {
		fits := func(wanted []capacity.Requirement) bool {
			labels, found := labelsFor(o, d, wanted)
			if !found || slices.ContainsFunc(p.Spread, func(s capacity.Spread) bool {
				return s.WhenUnsatisfiable == corev1.DoNotSchedule && s.TopologyKey != corev1.LabelHostname && labels[s.TopologyKey] == ""
			}) {
				return false
			}
			node := fit.Cluster{}.New(o.Name, labels, o.Taints, o.Allocatable)
			for i := range daemons {
				if daemons[i].RunsOn(labels, o.Taints) && !startDaemon(&node, &daemons[i]) {
					return false
				}
			}
			room, _ := node.Fits(&fit.Pod{Profile: *p})
			return room > 0
		}
		return d.Available > 0 && (fits(p.Requirements) || slices.ContainsFunc(p.Alternatives, fits))
	})
}

// labelsFor returns the labels of a new node that meets the requirements, if there can be one. Most pools fail before any label is copied.
func labelsFor(o *provider.Offering, d capacity.Domain, wanted []capacity.Requirement) (labels map[string]string, found bool) {
	for _, r := range wanted {
		source := o.Labels
		if _, ofDomain := d.Labels[r.Key]; ofDomain {
			source = d.Labels
		}
		if !r.Matches(source) && !slices.ContainsFunc(o.Choices, func(c capacity.Requirement) bool { return c.Key == r.Key }) {
			return nil, false
		}
	}
	labels = labelsIn(&o.Offering, d.Name)
	chosen, found := choices.For(labels, o.Choices, wanted)
	maps.Copy(labels, chosen)
	return labels, found
}
