package engine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// idleMachines keeps the empty machines of offerings that have KeepIdleFor or are prepaid. Other clusters count on these machines as on free
// stock, so a machine is released as soon as one of them wants it. It is then removed after wantedDelay.
//
// The state is not stored, so after a restart KeepIdleFor begins again.
type idleMachines struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	fleet    idleFleet
	all      map[*machine.Machine]*idleMachine
	// elsewhere counts the idle machines of other clusters by source, at the start of the last plan.
	elsewhere map[inventory.Pool]int32
	// useful counts those of them that would replace machines of this cluster.
	useful []plan.Shortfall
}

// idleFleet is what idleMachines has to know about all clusters.
type idleFleet interface {
	// idleElsewhere counts the machines that other clusters than this one offer, by source.
	idleElsewhere(cluster string) map[inventory.Pool]int32
	// wanted returns how many machines of a source the clusters would launch if it had stock. The holder could have so many at once.
	wanted(source inventory.Pool, holder string, withinReach int32) int32
}

// idleMachine is the state of a machine without pods.
type idleMachine struct {
	since time.Time
	// until is when KeepIdleFor ends. It is zero if the offering has none.
	until time.Time
	// releasedAt is since when it is no longer kept. It is zero while it is kept.
	releasedAt time.Time
	// offered: other clusters may count on it. isWanted: a cluster waits for its stock.
	offered, isWanted bool
}

// handOverTime is how long other clusters count on a released machine. If it has not ended by then, their pods get other offerings.
const handOverTime = 5 * time.Minute

// wantedDelay is how long a machine has to be wanted before it is removed. The wants of another replica's clusters can be some seconds old.
const wantedDelay = 30 * time.Second

// keepsIdle reports whether the offering has a rule for its idle machines. A node group has rules of its own. o may be nil.
func keepsIdle(o *provider.Offering) bool {
	return o != nil && (o.KeepIdleFor != nil || (o.Prepaid && o.NodeGroup == nil))
}

// isIdle reports whether a machine has no pods, and could get some.
func (k *idleMachines) isIdle(now time.Time, m *machine.Machine) bool {
	inUse := len(m.Assignment.Pods) > 0 || len(m.Trial) > 0 || k.demand.HasPods(m)
	if m.State != machine.Active || inUse || m.Leaving() || m.Assignment.Leaving {
		return false
	}
	schedulerHasRejectedIt := len(m.Assignment.Full) > 0
	return !schedulerHasRejectedIt && !k.machines.NodeHealth.Unschedulable(now, m)
}

// update decides which machines stay, and takes them out of the plan's reclaims. dispatched: a dispatcher is choosing among the clusters.
func (k *idleMachines) update(now time.Time, p *plan.Plan, dispatched bool) {
	k.track(now)
	if len(k.all) == 0 {
		return
	}
	bySource := map[inventory.Pool][]*machine.Machine{}
	for _, m := range k.machines.Sorted() {
		if k.all[m] != nil {
			source := k.Stock.Source(m.Pool())
			bySource[source] = append(bySource[source], m)
		}
	}
	obstacles := k.findObstacles(p, dispatched)
	for source, machines := range bySource {
		free := k.Stock.Free(source)
		wanted := k.fleet.wanted(source, k.ID, free+int32(len(machines)))
		k.release(now, machines, wanted-free, obstacles)
	}
	k.offer(now, p.Reclaims)
	for i := range p.Reclaims {
		set := &p.Reclaims[i]
		isKept := func(id string) bool { return k.keeps(k.machines.ByID[id]) }
		set.Candidates = slices.DeleteFunc(set.Candidates, isKept)
		set.Surplus = slices.DeleteFunc(set.Surplus, isKept)
		set.Count = int32(len(set.Surplus))
	}
}

// track adds the machines that have become idle, and removes those that are in use again or have ended.
func (k *idleMachines) track(now time.Time) {
	maps.DeleteFunc(k.all, func(m *machine.Machine, state *idleMachine) bool {
		isHandedOver := !state.releasedAt.IsZero() && (m.State == machine.Reclaiming || m.State == machine.Terminating)
		return k.machines.ByID[m.ID] != m || !keepsIdle(k.Offering(m.Offering)) || (!isHandedOver && !k.isIdle(now, m))
	})
	for _, m := range k.machines.Sorted() {
		if len(m.Assignment.Pods) == 0 && k.all[m] == nil && keepsIdle(k.Offering(m.Offering)) && k.isIdle(now, m) {
			k.all[m] = &idleMachine{since: now}
		}
	}
}

// release ends the stay of the machines of one source whose time is over or that are in the way, and of further ones up to the wanted number.
func (k *idleMachines) release(now time.Time, machines []*machine.Machine, wanted int32, obstacles *idleObstacles) {
	goes := map[*machine.Machine]bool{}
	for _, m := range machines {
		state := k.all[m]
		o := k.Offering(m.Offering)
		state.until = time.Time{}
		if o.KeepIdleFor != nil {
			state.until = state.since.Add(*o.KeepIdleFor)
		}
		isOver := o.KeepIdleFor != nil && !k.RequeueIfBefore(now, state.until)
		goes[m] = m.State != machine.Active || isOver || obstacles.has(m, o)
	}
	slices.SortStableFunc(machines, func(a, b *machine.Machine) int {
		return cmp.Or(podneeds.CompareBools(goes[b], goes[a]), podneeds.CompareBools(k.keeps(a), k.keeps(b)), k.all[a].since.Compare(k.all[b].since))
	})
	for i, m := range machines {
		state := k.all[m]
		state.isWanted = i < int(wanted)
		if goes[m] || state.isWanted {
			state.releasedAt = timeutil.Earliest(state.releasedAt, now)
		} else {
			state.releasedAt = time.Time{}
		}
	}
}

// offer marks the machines on which other clusters may count: those that the plan would remove, and those that are being removed.
func (k *idleMachines) offer(now time.Time, reclaims []plan.ReclaimSet) {
	removable := map[string]bool{}
	for _, set := range reclaims {
		for _, id := range set.Surplus {
			removable[id] = true
		}
	}
	for m, state := range k.all {
		inTime := state.releasedAt.IsZero() || k.RequeueIfBefore(now, state.releasedAt.Add(handOverTime))
		state.offered = inTime && !k.demand.Silent && !m.Reserved() && (removable[m.ID] || m.State != machine.Active)
	}
}

// keeps reports whether a machine stays although it is idle. m may be nil.
func (k *idleMachines) keeps(m *machine.Machine) bool {
	state := k.all[m]
	return state != nil && state.releasedAt.IsZero()
}

// isWanted reports whether a cluster waits for the stock of an idle machine. m may be nil.
func (k *idleMachines) isWanted(m *machine.Machine) bool {
	state := k.all[m]
	return state != nil && state.isWanted
}

// offers reports whether other clusters may count on the stock of a machine.
func (k *idleMachines) offers(m *machine.Machine) bool {
	state := k.all[m]
	return state != nil && state.offered && k.machines.ByID[m.ID] == m
}

// offered counts these machines by source.
func (k *idleMachines) offered() []plan.Occupied {
	counts := map[plan.Occupied]int32{}
	for m := range k.all {
		if k.offers(m) {
			counts[occupiedKey(k.Stock.Source(m.Pool()), machine.PriorityIdle)]++
		}
	}
	return occupiedRows(counts)
}

// offeredInService returns how many of these machines of a source are not being removed yet. They go first if another cluster lacks machines.
func (k *idleMachines) offeredInService(source inventory.Pool) (n int32) {
	for m := range k.all {
		if m.State == machine.Active && k.offers(m) && k.Stock.Source(m.Pool()) == source {
			n++
		}
	}
	return n
}

// keepReason returns why a machine stays, if it is kept.
func (k *idleMachines) keepReason(m *machine.Machine) (reason keepreason.Stay, kept bool) {
	if !k.keeps(m) {
		return keepreason.Stay{}, false
	}
	return keepreason.Stay{Reason: keepreason.Idle, Message: m.Offering, Until: k.all[m].until}, true
}

// addToPlanInput lets the plan claim the idle machines of other clusters, so that pods do not get a billed machine while a prepaid one is idle.
func (k *idleMachines) addToPlanInput(in *plan.Cluster) {
	k.elsewhere = k.fleet.idleElsewhere(k.ID)
	for _, source := range inventory.SortedPools(k.elsewhere) {
		if k.Stock.Total(source) > 0 {
			row := occupiedKey(k.Stock.PoolOf(source), machine.PriorityEnding)
			row.Machines = k.elsewhere[source]
			in.Idle = append(in.Idle, row)
		}
	}
	for i := 0; i < len(in.Machines) && len(k.all) > 0; i++ {
		// Otherwise a consolidation would wait for the removal of the empty machine.
		input := &in.Machines[i]
		input.ReclaimRefused = input.ReclaimRefused || k.keeps(k.machines.ByID[input.ID])
	}
}

// updateUseful counts the idle prepaid machines of other clusters for which this cluster has a use although no pod waits. They could take the
// pods of a billed machine, or replace a machine of their own pool. It reports whether the counts have changed.
func (k *idleMachines) updateUseful() (changed bool) {
	last := k.useful
	k.useful = nil
	for _, source := range inventory.SortedPools(k.elsewhere) {
		pool := k.Stock.PoolOf(source)
		o := k.Offering(pool.Offering)
		if o == nil || !o.Prepaid || !inventory.MayUse(o, k.ID) {
			continue
		}
		if n := k.usesFor(o, pool); n > 0 {
			k.useful = append(k.useful, plan.Shortfall{Offering: source.Offering, Domain: source.Domain, Priority: machine.PriorityNoPods, Machines: n, AtOnce: 1})
		}
	}
	return !slices.Equal(last, k.useful)
}

func (k *idleMachines) usesFor(o *provider.Offering, pool inventory.Pool) (machines int32) {
	domains := []capacity.Domain{inventory.DomainOf(&o.Offering, pool.Domain)}
	fitting := map[string]bool{}
	for id, n := range k.demand.Needs {
		if inventory.TakesPod(o, domains, &n.Profile, k.demand.Last.Daemons) {
			fitting[id] = true
		}
	}
	if len(fitting) == 0 {
		return 0
	}
	fits := func(n *podneeds.Need) bool { return fitting[n.ID] }
	machines = int32(k.machines.Count(func(m *machine.Machine) bool {
		own := k.Offering(m.Offering)
		return own != nil && !own.Prepaid && k.demand.NeedOf(m.Assignment.Pods, fits) != nil
	}))
	// The pods may be unable to move. So it asks for one more than it is starting: a machine that is given up in vain costs its cluster a boot.
	machines = min(machines, 1+countStarting(k.machines.In(pool)))
	needsSuccessor := func(m *machine.Machine) bool { return m.Due() || m.AwaitsReplacement() }
	if slices.ContainsFunc(k.machines.In(pool), needsSuccessor) {
		machines++
	}
	isPending := func(n podneeds.Need) bool { return n.Pending > 0 && fitting[n.ID] }
	if k.machines.Backoffs.Has(pool) && (machines > 0 || slices.ContainsFunc(k.demand.Last.Needs, isPending)) {
		// Launches fail, so the stock that seems to be free is not, and no plan has a want for it.
		machines = max(machines, 1) + k.Stock.Free(pool)
	}
	return machines
}

func countStarting(machines []*machine.Machine) (n int32) {
	for _, m := range machines {
		if m.InFlight() {
			n++
		}
	}
	return n
}

// idleObstacles finds the idle machines that may keep pods of their own cluster, or a dispatcher's workloads, from starting.
type idleObstacles struct {
	offerings []provider.Offering
	limits    []plan.Limit
	// isShort: some pods have no place. hasShortSpread: these have a hard spread constraint, for which each empty node counts.
	isShort, hasShortSpread bool
	dispatched              bool
	// sharedLimits caches the results of isShared, by the index of the limit and the offering.
	sharedLimits map[limitOfOffering]bool
}

type limitOfOffering struct {
	limit    int
	offering string
}

func (k *idleMachines) findObstacles(p *plan.Plan, dispatched bool) *idleObstacles {
	obstacles := &idleObstacles{offerings: k.Stock.Offerings, limits: sizeLimits(k.machines, k.demand.Last.Quotas), dispatched: dispatched,
		sharedLimits: map[limitOfOffering]bool{}}
	isHard := func(s podneeds.Spread) bool { return s.WhenUnsatisfiable == corev1.DoNotSchedule }
	for _, v := range p.Verdicts {
		if n := k.demand.Needs[v.NeedID]; n != nil && isShort(v) {
			obstacles.isShort = true
			obstacles.hasShortSpread = obstacles.hasShortSpread || slices.ContainsFunc(n.Profile.Spread, isHard)
		}
	}
	return obstacles
}

// has reports whether a machine is such an obstacle. Workloads that wait in Kueue have no pods, so no plan shows that they are short. A machine
// that is kept without a time limit must therefore not use up anything that they cannot ask for.
func (f *idleObstacles) has(m *machine.Machine, o *provider.Offering) bool {
	endless := o.KeepIdleFor == nil
	if f.hasShortSpread || (endless && f.dispatched) {
		return true
	}
	for i := range f.limits {
		if countsAgainst(&f.limits[i], o, inventory.DomainOf(&o.Offering, m.Domain)) && (f.isShort || (endless && f.isShared(i, o))) {
			return true
		}
	}
	return false
}

// isShared reports whether a limit also counts the machines of another offering.
func (f *idleObstacles) isShared(limit int, own *provider.Offering) bool {
	key := limitOfOffering{limit: limit, offering: own.Name}
	if _, cached := f.sharedLimits[key]; !cached {
		f.sharedLimits[key] = slices.ContainsFunc(f.offerings, func(o provider.Offering) bool {
			counts := func(d capacity.Domain) bool { return countsAgainst(&f.limits[limit], &o, d) }
			return o.Name != own.Name && slices.ContainsFunc(o.Domains, counts)
		})
	}
	return f.sharedLimits[key]
}

// countsAgainst reports whether the machines of a pool may use some of a limit.
func countsAgainst(l *plan.Limit, o *provider.Offering, d capacity.Domain) bool {
	isFreeOfCharge := o.Prepaid && l.Unit == plan.UnitCost
	return !isFreeOfCharge && coverageOf(l, o, &d) != noNode && amountOf(l, o, o.Cost) > 0
}
