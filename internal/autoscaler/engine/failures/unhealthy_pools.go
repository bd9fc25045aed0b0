package failures

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// failingTime is how long a zone, an offering or a pool is avoided after a failure. Further failures double it, up to maxFailingTime.
	failingTime    = 30 * time.Minute
	maxFailingTime = 4 * time.Hour
	// failingMemory is how long after that launches there still go one at a time, unless one succeeds.
	failingMemory = 24 * time.Hour
	// refusingPools is how many pools of a zone have to refuse launches for other zones to come first.
	refusingPools = 8
	// probeFactor is how many usual launch times pods wait for a probe, but at least shortestProbe.
	probeFactor   = 3
	shortestProbe = time.Minute
)

// Area is a zone, an offering or a pool. The other fields are empty.
type Area struct {
	zone string
	inventory.Pool
}

// AreasOf returns the zone, the offering and the pool. Without a zone, the domain stands for it.
func AreasOf(at inventory.Pool, zone string) [3]Area {
	return [...]Area{{zone: cmp.Or(zone, at.Domain)}, {Pool: inventory.Pool{Offering: at.Offering}}, {Pool: at}}
}

// UnhealthyPools has the areas whose machines do not become Ready nodes. They get launches only for pods that can run nowhere else, and one at
// a time: a probe. It is not stored. Launches that the provider refuses fail at once, and are left to Backoffs.
type UnhealthyPools struct {
	*scope.Scope
	of map[Area]failure
	// workedAt is when a Node of each area last became Ready.
	workedAt map[Area]time.Time
}

// NewUnhealthyPools returns the state in which no area fails.
func NewUnhealthyPools(s *scope.Scope) UnhealthyPools {
	return UnhealthyPools{Scope: s, of: map[Area]failure{}, workedAt: map[Area]time.Time{}}
}

type failure struct {
	times int
	at    time.Time
	// dead: the Nodes of the zone have shown it, so the cause is not an offering.
	dead bool
}

func (f failure) until() time.Time {
	return f.at.Add(backoff.Doubled(failingTime, f.times-1, maxFailingTime))
}

// Fail records a machine that has not become Ready. That counts for each area in which no other one has meanwhile. Machines that were
// launched together count once.
func (s UnhealthyPools) Fail(now time.Time, m *machine.Machine) {
	for _, a := range AreasOfMachine(m) {
		if last := s.of[a]; !s.workedAt[a].After(m.RequestedAt) && (m.Probe || !m.RequestedAt.Before(last.at)) {
			s.of[a] = failure{times: last.times + 1, at: now, dead: last.dead}
		}
	}
}

// RecordReady records that the Node of a machine has become Ready.
func (s UnhealthyPools) RecordReady(now time.Time, m *machine.Machine) {
	for _, a := range AreasOfMachine(m) {
		s.workedAt[a] = now
		delete(s.of, a)
	}
}

// Update adds the zones whose Nodes are all dead, and removes old failures.
func (s UnhealthyPools) Update(now time.Time, machines []*machine.Machine, e NodeHealth) {
	maps.DeleteFunc(s.of, func(_ Area, f failure) bool { return now.Sub(f.until()) >= failingMemory })
	dead := map[Area]bool{}
	for _, m := range machines {
		if (e.Dead(now, m) && !e.isKeptPastItsRepair(now, m)) || e.foundDead(now, m) {
			dead[AreasOfMachine(m)[0]] = true
		}
	}
	for _, m := range machines {
		if len(dead) > 0 && m.Up() && !e.Dead(now, m) {
			delete(dead, AreasOfMachine(m)[0])
		}
	}
	for zone := range dead {
		s.of[zone] = failure{times: max(s.of[zone].times, 1), at: now, dead: true}
	}
}

// isKeptPastItsRepair reports whether a dead machine would have been repaired by now, without its local volume or its annotation. It may
// stay for weeks, and no longer shows whether a new node in its zone would work.
func (e NodeHealth) isKeptPastItsRepair(now time.Time, m *machine.Machine) bool {
	return e.demand.ForbidsRepair(m) && now.Sub(m.Downtime.Get().UnreadySince) > e.Policy.UnreadyAfter
}

// Probes returns the failing areas to which a machine is on its way.
func (s UnhealthyPools) Probes(machines []*machine.Machine) sets.Set[Area] {
	probed := sets.New[Area]()
	for _, m := range machines {
		if m.Probe && m.InFlight() {
			probed.Insert(s.Tested(AreasOfMachine(m))...)
		}
	}
	return probed
}

// Tested returns the areas that wait for a probe with these. One of a failing offering says little about its zone.
func (s UnhealthyPools) Tested(areas [3]Area) []Area {
	zone := areas[0]
	offering := areas[1]
	if s.of[offering].times > 0 && !s.of[zone].dead {
		areas[0] = offering
	}
	return s.Among(areas)
}

// Among returns those of the areas that are failing.
func (s UnhealthyPools) Among(areas [3]Area) []Area {
	return slices.DeleteFunc(areas[:], func(a Area) bool { return s.of[a].times == 0 })
}

// Overdue reports whether a machine is on its way to a failing area for so long that pods should not wait for it.
func (s UnhealthyPools) Overdue(now time.Time, m *machine.Machine, slowest map[string]time.Duration) bool {
	if !m.InFlight() || m.State == machine.Requested || m.BeingAdopted() || len(s.Among(AreasOfMachine(m))) == 0 || len(slowest) == 0 {
		return false
	}
	usual := cmp.Or(slowest[m.Offering], slices.Max(slices.Collect(maps.Values(slowest))))
	return s.ReportedFor(now, m.RequestedAt, max(probeFactor*usual, shortestProbe))
}

// Describe sets Failing. It adds the pools that wait for a probe to Closed, and those of zones with many refusals to Avoided.
func (s UnhealthyPools) Describe(now time.Time, in *plan.Cluster, machines []*machine.Machine, refused Backoffs) {
	refusing := refused.byZone()
	if len(s.of)+len(refusing) == 0 {
		return
	}
	probed := s.Probes(machines)
	for i := range s.Stock.Offerings {
		o := &s.Stock.Offerings[i].Offering
		var failures map[string]int
		for _, d := range o.Domains {
			areas := AreasOf(inventory.Pool{Offering: o.Name, Domain: d.Name}, inventory.ZoneIn(o, d))
			if probed.HasAny(areas[:]...) {
				in.Closed[o.Name] = append(in.Closed[o.Name], d.Name)
			}
			if refusing[inventory.ZoneIn(o, d)] >= refusingPools && !s.Stock.Offerings[i].Prepaid {
				in.Avoided[o.Name] = append(in.Avoided[o.Name], d.Name)
			}
			if n := s.count(now, areas); n > 0 {
				maputil.Put(&failures, d.Name, n)
			}
		}
		if failures != nil {
			maputil.Put(&in.Failing, o.Name, failures)
		}
	}
}

func (s UnhealthyPools) count(now time.Time, areas [3]Area) (failures int) {
	for _, a := range s.Among(areas) {
		if s.RequeueIfBefore(now, s.of[a].until()) {
			failures += s.of[a].times
		}
	}
	return failures
}

// Reason tells pods that are short which of their usable areas are failing; empty if none is.
func (s UnhealthyPools) Reason(usable func(Area) bool) string {
	var names []string
	for a := range s.of {
		switch {
		case !usable(a):
		case a.zone != "":
			names = append(names, "in "+a.zone)
		case a.Domain == "":
			names = append(names, "of "+a.Offering)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	const most = 4
	return "nodes " + strings.Join(names[:min(len(names), most)], " and ") + " have failed, so one is launched at a time"
}

// AreasOfMachine is AreasOf for the pool of a machine.
func AreasOfMachine(m *machine.Machine) [3]Area {
	return AreasOf(m.Pool(), m.Labels[corev1.LabelTopologyZone])
}

// MayRunIn reports whether the size, taints and labels of a pool in the area allow the pods of a need. Failures elsewhere are not why they wait.
func MayRunIn(a Area, need *podneeds.Need, offerings map[string]*provider.Offering) bool {
	if need == nil {
		return false
	}
	sets := need.Profile.Sets()
	suits := func(o *provider.Offering) bool {
		return o != nil && inventory.MayTake(o, &need.Profile) && slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool {
			areas := AreasOf(inventory.Pool{Offering: o.Name, Domain: d.Name}, inventory.ZoneIn(&o.Offering, d))
			return slices.Contains(areas[:], a) && slices.ContainsFunc(sets, func(set []capacity.Requirement) bool { return inventory.MayMeet(o, d, set) })
		})
	}
	if a.Offering != "" {
		return suits(offerings[a.Offering])
	}
	for _, o := range offerings {
		if suits(o) {
			return true
		}
	}
	return false
}
