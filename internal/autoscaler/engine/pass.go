package engine

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// Pass makes plans for the clusters that are due, and carries them out. The next call of Ready returns the resulting work.
func (e *Engine) Pass(now time.Time) {
	begin := func() (Batch, bool) { return e.Begin(now) }
	for _, b := range Batches(begin) {
		plans := e.Planner(b.Offerings, b.Clusters)
		e.Finish(now, b, plans)
	}
}

// PassDue returns when Pass or Begin has to be called next. It returns the zero time if there is nothing to do until the engine gets another
// input.
func (e *Engine) PassDue() time.Time {
	queue := &e.shared.PlanQueue
	due := timeutil.Earliest(queue.PassAt, e.shared.Stock.PublishAt)
	if len(queue.Timers) > 0 {
		due = timeutil.Earliest(due, queue.Timers[0].QueueEntry.Timer)
	}
	return timeutil.Earliest(due, queue.Queue.Due())
}

// tombstoneLife is how long the engine remembers the ID of a machine that no longer exists. This stops an outdated machine list from adding
// the machine again. It is longer than any provider takes to return a list.
const tombstoneLife = 10 * time.Minute

// Begin returns the planner's input for the clusters that are due now. The second result is true if further clusters are due, in which case
// Begin should be called again. The caller makes the plans, and passes them to Finish. The engine may get other inputs in between.
//
// A cluster is left out if only a timer has made it due, its input has not changed, and its last plan had no actions. Begin carries out that
// plan again.
func (e *Engine) Begin(now time.Time) (b Batch, more bool) {
	e.searchSteps.PassBegins(now, e.PassDue())
	maps.DeleteFunc(e.shared.Tombstones, func(_ string, at time.Time) bool { return now.Sub(at) >= tombstoneLife })
	e.applyStockTimers(now)
	stock := e.shared.Stock
	b.ownOfferings = len(e.shared.OwnStock) > 0
	for due := range e.takeDue(now, b.ownOfferings) {
		stock = due.Stock // the same for all clusters of a batch
		if in := e.beginPlan(now, e.clusters[due.ID]); in != nil {
			b.Clusters = append(b.Clusters, in)
		}
	}
	// Tell the planner which clusters wait for stock, so that it leaves them their part of the free machines.
	waitingClusters := e.arbiter.waitingClusters(now, stock)
	for _, in := range b.Clusters {
		in.Competitors = waitingClusters
	}
	b.Offerings = stock.Remaining()
	more = len(e.shared.PlanQueue.Due) > 0
	b.Clusters = e.finishUnchanged(now, b)
	return b, more
}

// finishUnchanged carries out the plans that are known already, and returns the other clusters of the batch.
func (e *Engine) finishUnchanged(now time.Time, b Batch) (others []*plan.Cluster) {
	for _, in := range b.Clusters {
		if p, known := e.clusters[in.ID].reusable.find(b.Offerings, in); known {
			e.Finish(now, Batch{Offerings: b.Offerings, Clusters: []*plan.Cluster{in}}, []plan.Plan{p})
		} else {
			others = append(others, in)
		}
	}
	return others
}

// applyStockTimers runs the stock timers that have expired. Stock.PublishAt triggers feeds with the changed stock. Stock.ChangesAt triggers
// offering changes that the stock had deferred.
func (e *Engine) applyStockTimers(now time.Time) {
	isDue := func(at time.Time) bool { return !at.IsZero() && !now.Before(at) }
	if isDue(e.shared.Stock.PublishAt) {
		e.publishStock(now)
	}
	for _, stock := range e.shared.Stocks() {
		if isDue(stock.ChangesAt) {
			e.setOfferings(now, stock, stock.Received)
		}
	}
}

// takeDue removes the clusters that are due from the plan queue, and yields the clusters to plan now. If onlyOne is true, it yields at most
// one cluster.
//
// Large clusters without urgent work wait in a separate queue, because building their input is slow and would delay the other plans. takeDue
// yields at most one cluster from that queue, at the end, and only if no other cluster is due.
func (e *Engine) takeDue(now time.Time, onlyOne bool) iter.Seq[*scope.Scope] {
	return func(yield func(*scope.Scope) bool) {
		queue := &e.shared.PlanQueue
		limit := MaxDue
		if onlyOne {
			limit = 1
		}
		for _, due := range queue.Take(now, limit) {
			admitted := e.clusters[due.ID].admitOrQueue(now)
			if !admitted {
				continue
			}
			if !yield(due) || onlyOne {
				return
			}
		}
		if len(queue.Due) > 0 {
			return
		}
		if large := queue.Queue.Next(); large != nil {
			yield(large)
		}
	}
}

// admitOrQueue returns true if a cluster that is due may be planned at once. Otherwise it adds the cluster to the queue for large clusters,
// and returns false.
//
// A cluster is queued only if it is large and has no urgent work, and only if Engine.QueuePlans has enabled the queue.
func (c *cluster) admitOrQueue(now time.Time) bool {
	if max(len(c.demand.Needs), len(c.machines.ByID)) < largeClusterSize {
		c.PlanQueue.Queue.Remove(c.Scope)
		return true
	}
	isInterrupted := func(m *machine.Machine) bool { return m.Cause == capacity.RemovalInterrupted }
	urgent := c.demand.HasPending() || slices.ContainsFunc(c.machines.Sorted(), isInterrupted)
	canBePlanned := !c.awaitsOmittedSurvey()
	return c.PlanQueue.Queue.Admit(now, c.Scope, urgent && canBePlanned)
}

// beginPlan marks a cluster as being planned, and returns the planner's input for it. It returns nil if the cluster is halted, or if it has to
// wait for its offerings, its provider, a machine list or a survey.
func (e *Engine) beginPlan(now time.Time, c *cluster) *plan.Cluster {
	if c.halted != nil || e.LacksOfferings(c.ID) {
		return nil
	}
	if c.awaitsProvider() {
		c.verdicts.setUnplanned(noProviderReason)
		return nil
	}
	if delayed := c.delayForHandover(now); delayed {
		return nil
	}
	c.QueueEntry.Phase = scope.Planning
	c.QueueEntry.MachinesAtBegin = len(c.machines.ByID)
	c.QueueEntry.Deadline = now.Add(replanPeriod)
	c.RequeueIfBefore(now, c.Stock.ChangesAt)
	in := c.buildPlanInput(now)
	// If buildPlanInput changed the cluster, that has marked the plan as outdated. Reset the mark, because the input already includes those
	// changes.
	c.QueueEntry.Phase = scope.Planning
	c.QueueEntry.Woken = false
	// This check comes after buildPlanInput, so that deadlines are enforced even while the cluster cannot be planned.
	if c.awaitsOmittedSurvey() {
		c.endPlan()
		e.shared.PlanQueue.SetTimer(c.Scope, c.QueueEntry.Deadline)
		return nil
	}
	in.SharesStock = e.sharesStock(c.ID)
	in.Occupied = e.claimableMachines(now, c)
	c.planInput = in
	if e.shared.SearchesYield && c.consolidation.mayBeCancelled(now, in) {
		c.QueueEntry.Phase = scope.Yielding // the next input cancels this plan
	}
	return in
}

// Finish carries out the plans for a batch from Begin. plans has one plan for each cluster of the batch, in the same order.
//
// In three cases, a plan is not carried out in full, and its cluster is planned again:
//
//   - The cluster has gained machines since Begin. The plan is dropped.
//   - The plan shows that a replacement has to be postponed. The plan is dropped.
//   - The stock has become too small for the plan. Only the launches that are still possible are made.
func (e *Engine) Finish(now time.Time, b Batch, plans []plan.Plan) {
	for i, in := range b.Clusters {
		c := e.clusters[in.ID]
		p := &plans[i]
		planAgain := c.QueueEntry.Phase == scope.Outdated
		c.endPlan()
		c.reusable.record(b.Offerings, in, p)
		switch {
		case c.halted != nil:
			continue
		case c.rejectPlan(now, in, p):
			planAgain = true
		case !canAfford(p.Launches, c.Stock.Source, c.reservations.launchableFrom):
			c.launchAffordable(now, b.Offerings, in, p)
			planAgain = true
		default:
			e.applyPlan(now, c, b.Offerings, in, p)
		}
		if planAgain {
			c.Wake(now)
		}
	}
	e.publishStock(now)
}

// rejectPlan returns true if a plan has to be dropped. This happens if the cluster has gained machines since planning began, or if the plan
// shows that some replacements cannot succeed now. In the second case, rejectPlan also postpones those replacements.
func (c *cluster) rejectPlan(now time.Time, in *plan.Cluster, p *plan.Plan) bool {
	if len(c.machines.ByID) > c.QueueEntry.MachinesAtBegin {
		return true
	}
	return c.replacer.postpone(now, in.Needs, p.Verdicts) || c.replacer.postponeNarrowing(now, p)
}

// endPlan records that the plan in progress is finished, or has failed.
func (c *cluster) endPlan() {
	c.planInput = nil
	if c.QueueEntry.Phase.Begun() {
		c.QueueEntry.Phase = scope.Idle
	}
}

// applyPlan carries out a whole plan, including its effects on other clusters, and sets the timer for the cluster's next plan.
func (e *Engine) applyPlan(now time.Time, c *cluster, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	previousWaitingPriority := c.verdicts.highestShortPriority()
	c.verdicts.protectedOfferings = e.protectedOfferings(now, c, p.Shortfalls)
	c.applyPlan(now, offerings, in, p)
	c.keepReasons.update(now, p)
	e.applyClaims(now, &c.claims, renamePools(p.Claims, c.Stock.Source))
	previousWants := c.verdicts.shortfalls
	waitsForNewPool := c.verdicts.setShortfalls(now, shortfallsBySource(p.Shortfalls, c.Stock.Usage))
	if offersChanged := e.idle.recordOffers(c); offersChanged && in.SharesStock {
		e.idle.announceOffers(now)
	}
	if usesChanged := c.idle.updateUseful(); usesChanged || !slices.Equal(previousWants, c.verdicts.shortfalls) {
		e.idle.wakeHolders(now)
	}
	if e.preemptionEnabled() {
		// Plan again at once if the cluster may now preempt more machines than this plan's input allowed.
		guaranteeMayApply := waitsForNewPool && in.Guaranteed > 0
		priorityHasRisen := c.verdicts.highestShortPriority() > previousWaitingPriority
		if guaranteeMayApply || priorityHasRisen {
			c.Wake(now)
		}
	}
	waitsForStock := len(p.Shortfalls) > 0
	othersAlsoWait := len(in.Competitors) > 0
	if waitsForStock && othersAlsoWait {
		// The plan may have left free machines for the other clusters. Plan again when the hold ends, so that this cluster can take any
		// machines that are still free.
		c.RequeueAfter(now, freeMachineHoldTime)
	}
	// The deadline may have passed during a long plan. Do not set the timer to the past, or the next plan would count as late.
	e.shared.PlanQueue.SetTimer(c.Scope, timeutil.Latest(now, c.QueueEntry.Deadline))
}

// publishStock schedules a new feed for each cluster whose last feed shows an outdated stock.
func (e *Engine) publishStock(now time.Time) {
	e.shared.Stock.PublishAt = time.Time{}
	isShared := len(e.clusters) > 1 || len(e.peerClusters) > 0
	for _, stock := range e.shared.Stocks() {
		if stock.Outdated(now, len(e.clusters), isShared) {
			e.publishAll(stock)
		}
	}
}

// FailPlan has to be called instead of Finish if the planner has failed for a cluster. The cluster is planned again after a pause.
func (e *Engine) FailPlan(now time.Time, id string) {
	c := e.clusters[id]
	c.endPlan()
	c.demand.Block(now, "planning failed for the cluster's demand: see the autoscaler's log")
	c.Wake(now)
}

// LetSearchesYield keeps pending pods from waiting behind a long search for savings. If a large cluster's plan only searches for savings, the
// engine may then cancel it when a new input arrives. The caller has to check AwaitsPlan before it passes a plan to Finish.
func (e *Engine) LetSearchesYield() { e.shared.SearchesYield = true }

// AwaitsPlan takes a planner input from Begin, and reports whether the engine still needs its plan. If it returns false, the plan was
// cancelled, and the caller must call neither Finish nor FailPlan for it.
func (e *Engine) AwaitsPlan(in *plan.Cluster) bool {
	c := e.clusters[in.ID]
	return c != nil && c.QueueEntry.Phase.Begun() && c.planInput == in
}

// IsPlanCancellable takes a planner input from Begin, and reports whether the next input to the engine would cancel its plan. Such a plan only
// searches for savings, and no launch depends on it. See LetSearchesYield.
func (e *Engine) IsPlanCancellable(in *plan.Cluster) bool {
	return e.AwaitsPlan(in) && e.clusters[in.ID].QueueEntry.Phase == scope.Yielding
}

// SpaceSearchSteps limits the CPU time that large clusters spend searching for savings. It adds pauses between their searches, so that
// together they use only a fraction of the given number of cores.
func (e *Engine) SpaceSearchSteps(cores int) { e.searchSteps.Cores = cores }

// QueuePlans limits how many large clusters are planned at the same time. A large cluster without pending pods then waits until one of the
// given number of CPU cores is free.
func (e *Engine) QueuePlans(cores int) { e.shared.PlanQueue.Queue.Cores = cores }
