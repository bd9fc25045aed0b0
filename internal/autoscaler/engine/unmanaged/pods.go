// Package unmanaged keeps pods out of the planner's input if another autoscaler launches their nodes, or if they stay on a machine that the
// provider drains. It never changes a machine or the roll-up. Start reading at Pods.LeaveOut.
package unmanaged

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Pods keeps pods out of the plans: those for which another autoscaler launches nodes, and protected pods on a machine that the provider
// drains, as they may stay there for weeks. It also leaves out the pods whose local volumes have ended with their machine.
type Pods struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *machine.Index
	// needs has the needs with pods that are pending or drained. Their offerings were selected at this Stock.OthersVersion, with room for daemons.
	needs   map[string]omission
	version int
	daemons []podneeds.Daemon
	// losses has the ended machines whose local volumes still have claims, by ID.
	losses map[string]loss
}

// New returns the state in which no pod is left out.
func New(s *scope.Scope, d *rollups.Demand, machines *machine.Index) *Pods {
	return &Pods{Scope: s, demand: d, machines: machines}
}

// omission is what the plan in progress lacks of a need.
type omission struct {
	// offering is one of another autoscaler that takes its pods; nil if there is none.
	offering *provider.Offering
	waiting  waitingPods
	// left counts the pods that are left to that autoscaler, and protected those that stay on a drained or ended machine.
	left, protected int32
}

// LeaveOut removes these pods from the planner's input. Pods that have a place on a new machine keep it: the other autoscaler sees that
// machine, too. Running pods are left to it without a time-out, as its node may be Ready long before their eviction.
func (s *Pods) LeaveOut(now time.Time, in *plan.Cluster) {
	last := s.needs
	evictable, protected := s.drainedPods()
	s.addStrandedPods(protected)
	s.needs = nil
	if len(s.Stock.OfOthers)+len(protected) == 0 {
		return
	}
	same := s.version == s.Stock.OthersVersion && reflect.DeepEqual(s.daemons, in.Daemons)
	s.needs = map[string]omission{}
	s.version = s.Stock.OthersVersion
	s.daemons = in.Daemons
	places, newPlaces := countPlaces(in.Machines)
	in.Needs = slices.Clone(in.Needs)
	for i := range in.Needs {
		n := &in.Needs[i]
		if n.Pending+evictable[n.ID]+protected[n.ID] == 0 {
			continue
		}
		o, known := last[n.ID]
		if !known || !same {
			o.offering = s.offeringFor(&n.Profile)
		}
		running := n.Count - n.Pending - n.Headroom
		o.left = 0
		o.protected = min(protected[n.ID], running)
		removePods(n, 0, o.protected)
		if o.offering == nil {
			o.waiting = waitingPods{}
		} else {
			overdue := o.waiting.update(now, n.Pending, func(since time.Time) bool {
				return s.RequeueIfBefore(now, since.Add(idleWait)) || (o.offering.Launching && s.RequeueIfBefore(now, since.Add(launchWait)))
			})
			moving := n.Pending + min(evictable[n.ID], running-o.protected)
			planned := max(overdue, min(moving, newPlaces[n.ID], places[n.ID]-(n.Count-moving)))
			o.left = moving - planned
			pending := max(0, n.Pending-planned)
			removePods(n, pending, o.left-pending)
		}
		s.needs[n.ID] = o
	}
}

// countPlaces counts by need the planned pods of all machines, and of those that are not settled.
func countPlaces(machines []plan.Machine) (all, unsettled map[string]int32) {
	all = map[string]int32{}
	unsettled = map[string]int32{}
	for i := range machines {
		for id, n := range machines[i].Assignment.Pods {
			all[id] += n
			if !machines[i].Settled {
				unsettled[id] += n
			}
		}
	}
	return all, unsettled
}

func removePods(n *podneeds.Need, pending, running int32) {
	n.Count = n.Count - pending - running
	n.Pending -= pending
	n.Sets = slices.Clone(n.Sets)
	for i := range n.Sets {
		set := &n.Sets[i]
		less := min(pending, set.Pending)
		set.Pods = set.Pods - less - min(running, set.Pods-set.Pending)
		set.Pending -= less
	}
}

// offeringFor returns an offering of another autoscaler that takes the pod, if possible one that is Launching; nil if there is none.
func (s *Pods) offeringFor(p *podneeds.Profile) *provider.Offering {
	for _, launching := range []bool{true, false} {
		for i := range s.Stock.OfOthers {
			if o := &s.Stock.OfOthers[i]; o.Launching == launching && inventory.MayUse(o, s.ID) && inventory.TakesPod(o, o.Domains, p, s.daemons) {
				found := *o // a pointer into the list would keep all of it in memory
				return &found
			}
		}
	}
	return nil
}

// Explain adds the pods that were left out to the verdicts of the plan.
func (s *Pods) Explain(verdicts []plan.Verdict) {
	for i := range verdicts {
		v := &verdicts[i]
		o := s.needs[v.NeedID]
		v.Met += o.protected
		if o.left > 0 {
			v.InFlight += o.left
			if v.State == plan.VerdictMet {
				v.State = plan.VerdictInFlight
			}
			v.Reason = strings.TrimSuffix(fmt.Sprintf("%s launches the nodes for %d pods; %s", o.offering.LaunchedBy, o.left, v.Reason), "; ")
		}
	}
}
