package autoscaler

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity/plan"
)

// reclaim is an instruction to a cluster to give back machines of one place. It ends when all of them are being terminated,
// or when the demand is back. The selected machines are in state Reclaiming and have its ID.
type reclaim struct {
	ID       string `json:"id"`
	Offering string `json:"offering"`
	Domain   string `json:"domain"`
	// Want is how many machines the cluster still has to select.
	Want int32 `json:"want"`
	// Excluded machines are no longer candidates, as their drain was cancelled or refused. Otherwise a late report could
	// start the drain again.
	Excluded map[string]bool `json:"excluded,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	// Below is set if the machines are for another cluster. Candidates are machines whose pods have a lower priority than this.
	Below *int32 `json:"below,omitempty"`
	// Machine is the only candidate, because it is replaced. Empty: the cluster selects.
	Machine string `json:"machine,omitempty"`

	set plan.ReclaimSet
}

// includes reports whether a machine of the place may be a candidate.
func (r *reclaim) includes(m *machine) bool { return r.Machine == "" || r.Machine == m.ID }

// grant is a number of reclaims at a time, for the limit per minute.
type grant struct {
	At    time.Time `json:"at"`
	Count int32     `json:"count"`
}

// reclaimWindow is the unit of time of Policy.MaxReclaimsPerMinute.
const reclaimWindow = time.Minute

// allowance returns how many more machines may be reclaimed now, so that there are at most limit in each minute.
func (c *cluster) allowance(now time.Time, limit int32) int32 {
	c.Grants = slices.DeleteFunc(c.Grants, func(g grant) bool { return !g.At.Add(reclaimWindow).After(now) })
	for _, g := range c.Grants {
		limit -= g.Count
	}
	return max(limit, 0)
}

// candidates returns the machines that the cluster may select: those that it is draining already, and the others.
func (c *cluster) candidates(r *reclaim, now time.Time) (draining, free []*machine) {
	var priorities map[string]int32
	if r.Below != nil {
		priorities = c.priorities()
	}
	for _, m := range c.at(place{r.Offering, r.Domain}) {
		switch {
		case m.State == Reclaiming && m.Reclaim == r.ID:
			draining = append(draining, m)
		case m.State == Active && r.includes(m) && !r.Excluded[m.ID] && !m.keptUntil.After(now) &&
			(r.Machine != "" || r.Below == nil && m.offered || r.Below != nil && c.priority(m, priorities) < *r.Below):
			free = append(free, m)
		}
	}
	return draining, free
}

// surplusAges has, for one place, the times since when there is each surplus machine. They are not assigned to machines: the
// surplus does not become younger if other machines of the place become the surplus ones.
type surplusAges []time.Time

// resize changes the number of surplus machines: new ones start now, and the youngest are removed first.
func (a surplusAges) resize(n int, now time.Time) surplusAges {
	for len(a) < n {
		a = append(a, now)
	}
	return a[:n]
}

func (a surplusAges) olderThan(now time.Time, delay time.Duration) (n int32) {
	for _, since := range a {
		if !since.Add(delay).After(now) {
			n++
		}
	}
	return n
}

// recordSavings records whether the next plan needs to know where pods run, and whether moving pods would save enough.
func (c *cluster) recordSavings(now time.Time, p plan.Plan) {
	if p.NeedsStanding != c.needsStanding {
		c.needsStanding, c.feedDirty = p.NeedsStanding, true
	}
	switch {
	case !p.Wasteful:
		c.wastefulSince = time.Time{}
	case c.wastefulSince.IsZero():
		c.wastefulSince = now
	}
}

// correctDelay is how long after its last binding a scheduler has probably tried all pending pods. It is also the time
// between two corrections for a scheduler that does not read plans.
const correctDelay = 2 * time.Second

// idle reports whether the scheduler has bound no pod for a while.
func (c *cluster) idle(now time.Time) bool { return !now.Before(c.boundAt.Add(correctDelay)) }

// corrects reports whether the next plan is adjusted to pods that run elsewhere than planned. While a scheduler that reads
// plans is binding pods, pending pods are still expected on the machines that were launched for them.
func (c *cluster) corrects(now time.Time) bool {
	return c.idle(now) || c.rollUp.Message.GetIgnoresPlans() && !now.Before(c.correctedAt.Add(correctDelay))
}

// standing returns how many pods of each need run on a machine, or nil if unknown.
func (c *cluster) standing(machine string) map[string]int32 {
	if c.rollUp == nil {
		return nil
	}
	return c.rollUp.Standing[machine]
}

// cancelDrains cancels the drain of machines that the plan needs again.
func (e *Engine) cancelDrains(now time.Time, c *cluster, in *plan.Cluster, wanted map[string]plan.Allotment) {
	for i := range in.Machines {
		m := c.machines[in.Machines[i].ID]
		if m != nil && m.State == Reclaiming && in.Machines[i].State == plan.MachineReclaiming && len(wanted[m.ID].Pods) > 0 {
			e.withdraw(now, c, m, "the demand has returned")
		}
	}
}

// trackWithheld updates the surplus of a cluster whose reclaims are held.
func (c *cluster) trackWithheld(now time.Time, sets []plan.ReclaimSet, keep bool) {
	before := c.surplus
	c.surplus = map[place]surplusAges{}
	if !keep {
		return
	}
	for _, set := range sets {
		at := place{set.Offering, set.Domain}
		c.surplus[at] = before[at].resize(int(set.Count), now)
	}
}

// reclaimPass updates the instructions of a cluster for a new plan.
func (e *Engine) reclaimPass(now time.Time, c *cluster, sets []plan.ReclaimSet) {
	wanted := map[place]plan.ReclaimSet{}
	for _, m := range c.machines {
		m.offered = false
	}
	for _, set := range sets {
		for _, id := range set.Candidates {
			if m := c.machines[id]; m != nil { // it may be removed already
				m.offered = true
			}
		}
		wanted[place{set.Offering, set.Domain}] = set
	}
	for _, at := range sortedPlaces(wanted) {
		set := wanted[at]
		if c.instruction(at) == nil {
			// There is an instruction only once machines have been surplus for long enough.
			r := &reclaim{Offering: at.offering, Domain: at.domain, Reason: set.Reason}
			if e.adjust(now, c, r, set); r.Want > 0 {
				r.ID = "r-" + e.newID()
				c.Reclaims = append(c.Reclaims, r)
				e.note(c.id, r.ID, "", "", fmt.Sprintf("requesting %d of %s in %s back: %s", r.Want, at.offering, at.domain,
					set.Reason))
			}
		}
	}
	for _, r := range slices.Clone(c.Reclaims) {
		if r.Below != nil || r.Machine != "" {
			continue
		}
		at := place{r.Offering, r.Domain}
		before := r.Want
		e.adjust(now, c, r, wanted[at])
		if r.Want != before {
			e.changed(c)
		}
		if _, found := wanted[at]; !found {
			delete(c.surplus, at)
		}
	}
	for at, ages := range c.surplus {
		if _, found := wanted[at]; !found {
			c.flapping.used(now, len(ages))
			delete(c.surplus, at)
		}
	}
	e.endReclaims(now, c)
}

// adjust reduces r.Want to the surplus of the plan, and increases it by machines that have been surplus for long enough,
// within the cluster's allowance.
func (e *Engine) adjust(now time.Time, c *cluster, r *reclaim, set plan.ReclaimSet) {
	if set.Count > 0 {
		c.feedDirty = c.feedDirty || set.Cause != r.set.Cause || !reflect.DeepEqual(set.Targets, r.set.Targets)
		r.set = set
	}
	_, free := c.candidates(r, now)
	spare := min(int(set.Count), len(free))
	at := place{r.Offering, r.Domain}
	c.flapping.used(now, len(c.surplus[at])-spare)
	ages := c.surplus[at].resize(spare, now)
	c.surplus[at] = ages
	r.Want = min(r.Want, int32(spare))
	ripe := ages.olderThan(now, c.flapping.delay(e.policy.ConsolidationDelay))
	budget, _ := e.budget(now, c)
	if more := min(ripe-r.Want, c.allowance(now, e.policy.MaxReclaimsPerMinute), budget); more > 0 {
		r.Want += more
		r.Reason = set.Reason
		c.Grants = append(c.Grants, grant{now, more})
		e.changed(c)
	}
}

// withdraw cancels the drain of a machine.
func (e *Engine) withdraw(now time.Time, c *cluster, m *machine, why string) {
	if r := c.reclaimByID(m.Reclaim); r != nil {
		r.exclude(m.ID)
	}
	m.Reclaim, m.Drained, m.Leaving, m.Replaced = "", false, m.Interrupted, ""
	e.enter(now, c, m, Active, why)
}

func (e *Engine) withdrawAll(now time.Time, c *cluster, why string) {
	for _, m := range c.sorted() {
		if m.State == Reclaiming || m.State == Active && m.Replaced != "" {
			e.withdraw(now, c, m, why)
		}
	}
	if len(c.Reclaims) == 0 {
		return
	}
	c.Reclaims, c.surplus = nil, map[place]surplusAges{}
	e.changed(c)
}

func (e *Engine) terminateDrained(now time.Time, c *cluster) {
	for _, m := range c.sorted() {
		if m.State == Reclaiming && m.Drained {
			e.terminate(now, c, m, "drained")
			if m.Replaced == "" && !m.Interrupted {
				c.flapping.gaveBackAt = now
			}
		}
	}
	e.endReclaims(now, c)
}

func (e *Engine) endReclaims(now time.Time, c *cluster) {
	before := len(c.Reclaims)
	c.Reclaims = slices.DeleteFunc(c.Reclaims, func(r *reclaim) bool {
		draining, free := c.candidates(r, now)
		return len(draining) == 0 && (r.Want == 0 || len(free) == 0)
	})
	if len(c.Reclaims) != before {
		e.changed(c)
	}
}

func sortedPlaces(sets map[place]plan.ReclaimSet) []place {
	return slices.SortedFunc(maps.Keys(sets), func(a, b place) int {
		return cmp.Or(cmp.Compare(a.offering, b.offering), cmp.Compare(a.domain, b.domain))
	})
}

func (r *reclaim) exclude(id string) {
	if r.Excluded == nil {
		r.Excluded = map[string]bool{}
	}
	r.Excluded[id] = true
}

func (c *cluster) instruction(at place) *reclaim {
	for _, r := range c.Reclaims {
		if r.Offering == at.offering && r.Domain == at.domain && r.Below == nil && r.Machine == "" {
			return r
		}
	}
	return nil
}

func (c *cluster) reclaimByID(id string) *reclaim {
	for _, r := range c.Reclaims {
		if r.ID == id {
			return r
		}
	}
	return nil
}
