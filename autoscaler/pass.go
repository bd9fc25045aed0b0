package autoscaler

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// Batch is the input of one call of the planner: clusters, and the stock that they share.
type Batch struct {
	Offerings []capacity.Offering
	Clusters  []*plan.Cluster
}

// manyNeeds: clusters with at least this many needs are planned separately, as their plan may take a second.
const manyNeeds = 1000

// maxDue bounds the clusters in one call of Begin or Finish, as the engine is locked meanwhile.
const maxDue = 16

// Pass plans for the clusters that are due and carries out the plans. The next Ready returns the resulting work.
func (e *Engine) Pass(now time.Time) {
	for _, b := range batches(func() (Batch, bool) { return e.Begin(now) }) {
		e.Finish(now, b, e.plan(b.Offerings, b.Clusters))
	}
}

// batches calls begin until there is no more, and joins the batches, except clusters with many needs.
func batches(begin func() (Batch, bool)) (out []Batch) {
	common := Batch{}
	for more := true; more; {
		var next Batch
		next, more = begin()
		common.Offerings = next.Offerings
		for _, c := range next.Clusters {
			if len(c.Needs) < manyNeeds {
				common.Clusters = append(common.Clusters, c)
			} else {
				out = append(out, Batch{next.Offerings, []*plan.Cluster{c}})
			}
		}
	}
	if len(common.Clusters) > 0 {
		out = append(out, common)
	}
	return out
}

// Begin returns clusters to plan now, and whether there are more. The engine may get other inputs while the plans are made.
// Pass the plans to Finish.
func (e *Engine) Begin(now time.Time) (b Batch, more bool) {
	for id, at := range e.tombstones {
		if now.Sub(at) >= tombstoneLife {
			delete(e.tombstones, id)
		}
	}
	if e.freed {
		e.freed = false
		e.wakeAll(now, e.short)
	}
	for len(e.timers) > 0 && !e.timers[0].timedAt.After(now) {
		e.wake(now, e.timers[0])
		e.timers.set(e.timers[0], time.Time{})
	}
	if !e.publishStockAt.IsZero() && !now.Before(e.publishStockAt) {
		e.publishStock(now)
	}
	n := min(len(e.due), maxDue)
	for _, c := range e.due[:n] {
		c.due = false
		if c.corrupt != nil {
			continue
		}
		c.planned = len(c.machines) + 1
		c.carryPlans()
		e.expire(now, c)
		e.endFlapping(now, c)
		c.held = e.heldReason(now, c)
		e.startReplacements(now, c)
		b.Clusters = append(b.Clusters, e.clusterInput(now, c))
		c.again = false
	}
	if e.due = e.due[n:]; len(e.due) == 0 {
		e.due, e.passAt = nil, time.Time{}
	}
	b.Offerings = e.stock()
	return b, len(e.due) > 0
}

// Finish carries out the plans of a batch. A plan is dropped and made again if the stock is no longer sufficient, if the
// cluster has got more machines since, or if it cannot replace machines now.
func (e *Engine) Finish(now time.Time, b Batch, plans []plan.Plan) {
	for i, in := range b.Clusters {
		c := e.clusters[in.ID]
		valid := len(c.machines) < c.planned && e.affords(plans[i].Launches) && !e.postpone(now, c, in.Needs, plans[i].Verdicts)
		c.planned = 0
		if c.corrupt != nil {
			continue
		}
		if valid {
			before := c.shortPriority()
			e.carryOut(now, c, b.Offerings, in, plans[i])
			e.claim(now, c, plans[i].Claims)
			c.again = c.again || e.preemptionEnabled() && c.shortPriority() > before // the next plan may use machines of other clusters
			e.timers.set(c, e.deadline(now, c))
			c.feedDirty = c.feedDirty || len(c.backoff) > 0
			e.touched[c] = true
		}
		if c.again || !valid {
			e.wake(now, c)
		}
	}
	e.publishStock(now)
}

// failPlan handles a cluster for which the planner has failed. It is planned again after a pause.
func (e *Engine) failPlan(now time.Time, id string) {
	c := e.clusters[id]
	c.planned = 0
	c.blockedReason, c.blockedUntil = "planning failed for the cluster's needs: see the autoscaler's log", now.Add(e.policy.BackoffMax)
	e.wake(now, c)
}

func (e *Engine) affords(launches []plan.Launch) bool {
	if len(launches) == 0 {
		return true
	}
	left := map[place]int32{}
	for _, o := range e.stock() {
		for _, d := range o.Domains {
			left[place{o.Name, d.Name}] = d.Available
		}
	}
	for _, l := range launches {
		at := place{l.Offering, l.Domain}
		if left[at]--; left[at] < 0 {
			return false
		}
	}
	return true
}

func (e *Engine) carryOut(now time.Time, c *cluster, offerings []capacity.Offering, in *plan.Cluster, p plan.Plan) {
	c.recordSavings(now, p)
	c.addSetbacks(now, p.Setbacks)
	e.setVerdicts(now, c, p.Verdicts)
	if e.policy.DryRun {
		e.withdrawAll(now, c, "dry run")
		return
	}
	e.allot(now, c, p.Allotments)
	e.launch(now, c, offerings, in.Allocatable, p)
	c.flapping.remember(now, c.rollUp, p.Verdicts)
	e.cancel(now, c, p.Cancel)
	e.cancelDrains(now, c, in, p.Allotments)
	switch {
	case e.policy.DisableReclaim:
		e.withdrawAll(now, c, "reclaim is disabled")
	case c.held != "":
		// Drains in progress continue, but nothing else is reclaimed or terminated. The age of the surplus grows, unless the
		// cluster has not reported yet.
		c.trackWithheld(now, p.Withheld, c.reported)
	default:
		e.reclaimPass(now, c, p.Reclaims)
		e.replace(now, c)
		e.terminateDrained(now, c)
	}
}

// publishStockPause is the pause between two updates of the stock, for each cluster, as every feed contains it.
const publishStockPause = 500 * time.Microsecond

// publishStock schedules the feeds of all clusters if the published stock has changed.
func (e *Engine) publishStock(now time.Time) {
	var shown []int64
	for _, o := range e.stock() {
		for _, d := range o.Domains {
			if n := int64(d.Available); len(e.clusters) > 1 || len(e.foreign) > 0 {
				shown = append(shown, plan.Coarse(n))
			} else {
				shown = append(shown, n)
			}
		}
	}
	e.publishStockAt = time.Time{}
	switch {
	case slices.Equal(shown, e.publishedStock):
	case now.Before(e.publishStockAfter):
		e.publishStockAt = e.publishStockAfter
	default:
		e.publishedStock, e.publishStockAfter = shown, now.Add(time.Duration(len(e.clusters))*publishStockPause)
		for _, c := range e.clusters {
			c.feedDirty, e.touched[c] = true, true
		}
	}
}

func (e *Engine) expire(now time.Time, c *cluster) {
	if c.rollUp != nil && !c.silent && !now.Before(c.seenAt.Add(e.policy.SilentAfter)) {
		c.silent, c.feedDirty = true, true
		e.note(c.id, "", "", "", fmt.Sprintf("silent: no roll-up for %s; its machines stay",
			e.policy.SilentAfter))
		e.cancelReplacements(c, "the cluster is silent")
	}
	trials := c.trials()
	maps.DeleteFunc(c.backoff, func(at place, b *launchBackoff) bool { // so old that the next launches may succeed
		return !trials[at] && !now.Before(b.until.Add(e.policy.BackoffMax))
	})
	for _, m := range c.sorted() {
		if b := c.backoff[m.place()]; m.State == Requested && b != nil && !m.RequestedAt.After(b.failedAt) && !now.Before(b.failedAt.Add(burstTime)) {
			e.terminate(now, c, m, "another machine that was requested there at the same time could not be launched")
			continue
		}
		deadline := m.deadline(e.policy)
		if deadline.IsZero() || now.Before(deadline) {
			continue
		}
		switch m.State {
		case Requested:
			e.fail(now, c, m, fmt.Sprintf("the provider has not launched it within %s", e.policy.RegistrationDeadline))
		case Launched, Registered:
			e.fail(now, c, m, fmt.Sprintf("no Ready node within %s of its launch", e.policy.RegistrationDeadline))
		case Failed:
			if m.Released {
				e.removeDeleted(now, c, m, "failed long enough ago")
			} else {
				e.terminate(now, c, m, "failed long enough ago")
			}
		}
	}
}

// heldReason returns why nothing may be reclaimed from a cluster; empty if it is allowed.
func (e *Engine) heldReason(now time.Time, c *cluster) string {
	collapsed, _ := c.demand.collapsed(now, e.policy.CollapseHold, e.policy.CollapseFraction)
	switch {
	case e.policy.DryRun:
		return "dry run"
	case e.policy.DisableReclaim:
		return "reclaim is disabled"
	case !c.reported:
		return "no roll-up since the autoscaler started"
	case now.Before(c.blockedUntil):
		return c.blockedReason
	}
	return collapsed
}

// stock returns the offerings with the remaining stock: the total without the machines that exist.
func (e *Engine) stock() []capacity.Offering {
	out := make([]capacity.Offering, 0, len(e.offerings))
	for _, o := range e.offerings {
		offering := o.Offering
		offering.Domains = slices.Clone(o.Domains)
		for i := range offering.Domains {
			d := &offering.Domains[i]
			d.Available = max(d.Available-e.used[place{o.Name, d.Name}]-e.reserved[place{o.Name, d.Name}], 0)
		}
		out = append(out, offering)
	}
	return out
}

// requiredNodes is how many of a cluster's newest nodes of an offering must have less than the offering before new nodes are
// expected to have less too. A single node may have a broken device.
const requiredNodes = 2

// expected returns the allocatable resources of new nodes, for offerings whose newest nodes in the cluster have less than
// the offering. Nodes of other clusters do not count.
func (e *Engine) expected(c *cluster) map[string]capacity.Resources {
	newest := map[string][]*machine{}
	for _, m := range c.sorted() {
		if m.State != Active || m.RequestedAt.Before(e.offeredSizes[m.Offering].since) {
			continue
		}
		nodes := append(newest[m.Offering], m)
		slices.SortStableFunc(nodes, func(a, b *machine) int { return b.RequestedAt.Compare(a.RequestedAt) })
		newest[m.Offering] = nodes[:min(len(nodes), requiredNodes)]
	}
	out := map[string]capacity.Resources{}
	for _, o := range e.offerings {
		if len(newest[o.Name]) < requiredNodes {
			continue
		}
		for name, promised := range o.Allocatable {
			most := int64(0)
			for _, m := range newest[o.Name] {
				most = max(most, m.allocatable()[name])
			}
			if most < promised {
				if out[o.Name] == nil {
					out[o.Name] = maps.Clone(o.Allocatable)
				}
				out[o.Name][name] = most
			}
		}
	}
	return out
}

// busyFactor multiplies the settle time while the scheduler is binding pods, as it may not have tried all nodes yet.
const busyFactor = 5

func (e *Engine) clusterInput(now time.Time, c *cluster) *plan.Cluster {
	in := &plan.Cluster{ID: c.id, Held: c.held != "", HeldReason: c.held, Allocatable: e.expected(c), Closed: c.closed(now),
		Limits: e.limits(now, c), Setbacks: c.setbacks(now), ShortSince: c.shortSince, NodeCost: e.policy.NodeCostPerHour,
		SharesStock: len(e.clusters) > 1 || len(e.foreign) > 0, PreferenceShare: e.policy.PreferenceShare, Occupied: e.occupied(now, c),
		Consolidate: !c.wastefulSince.IsZero() && !now.Before(c.wastefulSince.Add(c.flapping.delay(e.policy.ConsolidationDelay)))}
	if budget, _ := e.budget(now, c); budget < math.MaxInt32 {
		in.Consolidate, in.MaxMoves = in.Consolidate && budget > 0, budget
	}
	for _, s := range e.policy.Shares {
		if s.Cluster == c.id {
			in.Weight, in.Guaranteed = s.Weight, s.Guaranteed
		}
	}
	if c.rollUp != nil && !now.Before(c.blockedUntil) {
		in.Needs, in.Daemons, in.Standing = c.rollUp.Needs, c.rollUp.Daemons, c.rollUp.Standing
		in.IgnoresPlans = c.rollUp.Message.GetIgnoresPlans()
		if in.Correct = c.corrects(now); in.Correct {
			c.correctedAt = now
		}
	}
	settle := e.policy.SettleTime
	if !c.idle(now) {
		settle *= busyFactor
	}
	for _, m := range c.sorted() {
		if planned, ok := m.planned(now, settle); ok {
			in.Machines = append(in.Machines, planned)
		}
	}
	return in
}

// setVerdicts stores the verdicts. If a need is short, it adds reasons that the planner does not know, such as failed launches.
func (e *Engine) setVerdicts(now time.Time, c *cluster, verdicts []plan.Verdict) {
	if c.rollUp != nil && now.Before(c.blockedUntil) {
		for _, need := range c.rollUp.Needs {
			verdicts = append(verdicts, plan.Verdict{NeedID: need.ID, State: plan.VerdictShort, Short: need.Count, Reason: c.blockedReason})
		}
	}
	short := false
	for i := range verdicts {
		v := &verdicts[i]
		if v.Short > 0 {
			short = true
			for _, more := range []string{c.nextTry(now, v.NeedID), c.preempted, e.failure(now, c, v.Nearest)} {
				if more != "" {
					v.Reason = strings.TrimPrefix(v.Reason+"; "+more, "; ")
				}
			}
		}
		if e.policy.DryRun {
			v.Reason = strings.TrimSuffix("dry run: "+v.Reason, ": ")
		}
	}
	if !short {
		delete(e.short, c.id)
		c.shortSince, c.preempted = time.Time{}, ""
	} else if e.short[c.id] = c; c.shortSince.IsZero() {
		c.shortSince = now
	}
	if !slices.Equal(c.verdicts, verdicts) {
		c.verdicts, c.feedDirty = verdicts, true
	}
}

// failure describes a recent failed launch of the cluster, preferably of the named offering.
func (e *Engine) failure(now time.Time, c *cluster, offering string) string {
	var first, any string
	for _, o := range e.offerings {
		for _, d := range o.Domains {
			b := c.backoff[place{o.Name, d.Name}]
			if b == nil || !now.Before(b.until) {
				continue
			}
			text := fmt.Sprintf("launching %s in %s failed: %s; tried again after %s", o.Name, d.Name, b.message,
				b.until.UTC().Format(time.TimeOnly))
			if any == "" {
				any = text
			}
			if first == "" && o.Name == offering {
				first = text
			}
		}
	}
	if first != "" {
		return first
	}
	return any
}

// allot stores the planned pods of each machine.
func (e *Engine) allot(now time.Time, c *cluster, allotments map[string]plan.Allotment) {
	for id, next := range allotments {
		m := c.machines[id]
		if m == nil || reflect.DeepEqual(m.Allotment, next) {
			continue
		}
		standing := c.standing(id)
		for need, pods := range next.Pods {
			if pods > max(m.Allotment.Pods[need], standing[need]) {
				m.grownAt = now
			}
		}
		m.Allotment = next
		c.recordDirty = true
		c.feedDirty = c.feedDirty || m.inFlight() // the feed has the plans of machines on their way
	}
}

// launch adds new machines. The provider is called after they are stored.
func (e *Engine) launch(now time.Time, c *cluster, offerings []capacity.Offering, expected map[string]capacity.Resources, p plan.Plan) {
	groups := map[string]string{} // the first machine of each
	trials := c.trials()
	for _, l := range p.Launches {
		gang, at := c.gang(l), place{l.Offering, l.Domain}
		if c.backoff[at] != nil && gang == "" {
			if trials[at] {
				continue // wait for the result of the first launch
			}
			trials[at] = true
		}
		i := slices.IndexFunc(offerings, func(o capacity.Offering) bool { return o.Name == l.Offering })
		if i < 0 {
			continue
		}
		o := &offerings[i]
		m := &machine{
			Request: provider.Request{
				Ref:      provider.Ref{ID: machineID(l.Offering, e.newID()), Cluster: c.id},
				Offering: l.Offering, Domain: l.Domain,
				Labels: maps.Clone(o.Labels), Allocatable: o.Allocatable, Taints: cloneTaints(o.Taints), RequestedAt: now,
			},
			Cost: o.Cost, State: Requested, Since: now, Allotment: l.Allotment, Learned: expected[l.Offering],
			trace: c.span(),
		}
		if offered := e.offering(l.Offering); offered != nil {
			m.Template = offered.TemplateFor(c.id)
		}
		if o.Atomic && gang != "" {
			if groups[gang] == "" {
				groups[gang] = m.ID
			}
			m.Group = groups[gang]
		}
		if m.Labels == nil {
			m.Labels = map[string]string{}
		}
		for _, d := range o.Domains {
			if d.Name == l.Domain {
				maps.Copy(m.Labels, d.Labels)
			}
		}
		if !p.Wasteful { // a consolidation launches machines without new demand
			e.checkFlapping(now, c, l)
		}
		e.addMachine(c, m)
		e.call(m)
		e.note(c.id, m.ID, "", Requested, "for "+describe(l))
		e.changed(c)
	}
}

// trials returns the places where launches have failed and one is being tried again.
func (c *cluster) trials() map[place]bool {
	out := map[place]bool{}
	for at := range c.backoff {
		out[at] = slices.ContainsFunc(c.at(at), func(m *machine) bool { return m.State == Requested })
	}
	return out
}

// gang identifies the pods of a launch that have to start together, and the place; empty: there are none.
func (c *cluster) gang(l plan.Launch) string {
	if c.rollUp == nil {
		return ""
	}
	for i := range c.rollUp.Needs {
		if n := &c.rollUp.Needs[i]; n.Profile.Group != nil && l.Allotment.Pods[n.ID] > 0 {
			return n.ID + " " + l.Offering + " " + l.Domain
		}
	}
	return ""
}

// machineIDRoom bounds the offering's name in a machine's ID, which has to be a DNS label.
const machineIDRoom = 50

func machineID(offering, random string) string {
	if len(offering) > machineIDRoom {
		offering = strings.TrimRight(offering[:machineIDRoom], "-")
	}
	return offering + "-" + random
}

func describe(l plan.Launch) string {
	var parts []string
	pods := l.Allotment.Pods
	for _, id := range slices.Sorted(maps.Keys(pods)) {
		parts = append(parts, fmt.Sprintf("%d pods of %s", pods[id], id))
	}
	return strings.Join(parts, ", ") + " in " + l.Domain
}

// cancel terminates machines that are not needed and not launched yet. Launched ones are reclaimed later, as pods may be
// placed there at any moment.
func (e *Engine) cancel(now time.Time, c *cluster, ids []string) {
	for _, id := range ids {
		if m := c.machines[id]; m != nil && c.held == "" && m.State == Requested {
			e.terminate(now, c, m, "it is not needed any more")
		}
	}
}
