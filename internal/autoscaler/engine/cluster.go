package engine

import (
	"slices"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/catalogue"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/engine/unmanaged"
	"github.com/drover-sh/drover/internal/plan"
)

// cluster is the engine's state for one cluster. Most fields are components ("parts") with their own state and logic. A part depends only on
// the parts that are listed above it.
type cluster struct {
	*scope.Scope
	sessions      *rollups.Sessions
	demand        *rollups.Demand
	flapping      *failures.Flapping
	machines      *lifecycle.Machines
	devices       *nodetemplate.DeviceTemplates
	deviceLearner *nodetemplate.DeviceLearner
	// The next two fields are used by MultiKueue dispatchers.
	reservations       *reservations
	capacityReport     capacityReport
	idleRetention      *scaledown.IdleRetention
	schedulingBackoffs *failures.SchedulingBackoffs
	unusedLaunches     *failures.UnusedLaunchBudget
	verdicts           *verdicts
	launcher           launcher
	idle               *idleMachines
	reclaims           *reclaims
	groups             *nodeGroups
	brakes             *brakes
	unmanagedPods      *unmanaged.Pods
	surplus            *surplus
	retiring           *retiring
	keepReasons        *keepReasons
	consolidation      *consolidationSchedule
	horizon            *savingHorizon
	replacer           replacer
	claims             claims
	gangBackoff        *gangClaimBackoff
	catalogue          catalogue.Catalogue
	indexes            checkpoint.Indexes
	// expectedSizes maps an offering to the resources that the plan in progress expects on its new nodes. It is plan.Cluster.Allocatable
	// without the artificial resources that represent DRA devices.
	expectedSizes map[string]capacity.Resources
	// demandIsCurrent is true if the plan in progress is based on a fresh roll-up. It is false if the roll-up was loaded from the store, or if
	// the cluster has stopped sending roll-ups.
	demandIsCurrent bool
	// planInput is the input of the plan in progress. It is nil between plans.
	planInput *plan.Cluster
	// memory is the planner's cache from the last plan that was applied. It makes the next plan faster.
	memory plan.Memory
	// reusable has the plans that need not be made again.
	reusable reusablePlans
	// halted is nil in normal operation. Otherwise it says why the engine plans, launches, terminates and stores nothing for the cluster: the
	// stored state is unreadable or not loaded yet, or the cluster is moving to another replica.
	halted error
	// summary stands in for the cluster's full record until that is loaded, and is nil afterwards. It holds the IDs of the cluster's machines,
	// and how much stock they use.
	summary *checkpoint.Summary
}

// capacityReport holds a cluster's last report of the free room on its nodes, which dispatchers read. It is kept only in memory.
type capacityReport struct {
	report     *fleetpb.RoomReport
	reportedAt time.Time
	// askedAt is when a dispatcher last asked about the cluster.
	askedAt time.Time
}

// roomReportWindow is how long a cluster keeps reporting its free room after a dispatcher has last asked about it.
const roomReportWindow = 5 * time.Minute

// isWanted reports whether a dispatcher has lately asked about the cluster.
func (r *capacityReport) isWanted(now time.Time) bool {
	return now.Before(r.askedAt.Add(roomReportWindow))
}

// newCluster returns a cluster without any state. searchSchedule is shared by all clusters, and paces their searches for savings.
// othersWaitFor reports whether another cluster is waiting for machines of a pool.
func newCluster(
	now time.Time, s *scope.Scope, searchSchedule *scaledown.Schedule, othersWaitFor func(cluster string, pool inventory.Pool) bool,
	fleet idleFleet,
) *cluster {
	c := &cluster{
		Scope:       s,
		sessions:    &rollups.Sessions{Scope: s},
		demand:      rollups.NewDemand(s, now),
		claims:      claims{claimant: s.ID},
		gangBackoff: &gangClaimBackoff{Scope: s},
	}
	c.flapping = failures.NewFlapping(s, c.demand)
	c.machines = lifecycle.New(s, c.demand, c.flapping)
	c.addLaunchParts(othersWaitFor)
	c.idle = &idleMachines{Scope: s, demand: c.demand, machines: c.machines, fleet: fleet, all: map[*machine.Machine]*idleMachine{}}
	c.addRemovalParts(now, searchSchedule)
	return c
}

// addLaunchParts creates the parts that launch machines, and the parts that they depend on.
func (c *cluster) addLaunchParts(othersWaitFor func(cluster string, pool inventory.Pool) bool) {
	s := c.Scope
	index := &c.machines.Index
	c.devices = nodetemplate.NewDeviceTemplates(s, c.demand, index)
	c.deviceLearner = nodetemplate.NewDeviceLearner(c.devices)
	c.reservations = &reservations{Scope: s, held: map[inventory.Pool]int32{}, announced: map[*rollups.Reservation]map[inventory.Pool]int32{}}
	c.idleRetention = scaledown.NewIdleRetention(s, index, othersWaitFor)
	c.schedulingBackoffs = failures.NewSchedulingBackoffs(s, c.demand, index)
	c.unusedLaunches = failures.NewUnusedLaunchBudget(s, c.demand, index)
	c.verdicts = &verdicts{
		Scope:              s,
		demand:             c.demand,
		schedulingBackoffs: c.schedulingBackoffs,
		unusedLaunches:     c.unusedLaunches,
		backoffs:           c.machines.Backoffs,
		unhealthyPools:     c.machines.UnhealthyPools,
		corrections:        c.machines.Corrections,
	}
	c.launcher = launcher{
		Scope:              s,
		demand:             c.demand,
		flapping:           c.flapping,
		machines:           c.machines,
		idleRetention:      c.idleRetention,
		schedulingBackoffs: c.schedulingBackoffs,
		unusedLaunches:     c.unusedLaunches,
		reservations:       c.reservations,
	}
}

// addRemovalParts creates the parts that remove machines. It has to be called after addLaunchParts.
func (c *cluster) addRemovalParts(now time.Time, searchSchedule *scaledown.Schedule) {
	s := c.Scope
	index := &c.machines.Index
	c.reclaims = &reclaims{Scope: s, demand: c.demand, machines: c.machines}
	c.groups = &nodeGroups{Scope: s, demand: c.demand, machines: c.machines, reclaims: c.reclaims}
	c.brakes = &brakes{Scope: s, demand: c.demand, machines: c.machines, reclaims: c.reclaims, groups: c.groups}
	c.unmanagedPods = unmanaged.New(s, c.demand, index)
	c.surplus = &surplus{
		Scope:         s,
		idle:          c.idle,
		flapping:      c.flapping,
		idleRetention: c.idleRetention,
		machines:      c.machines,
		reclaims:      c.reclaims,
		brakes:        c.brakes,
		reservations:  c.reservations,
	}
	c.retiring = &retiring{Scope: s, machines: c.machines, flapping: c.flapping, reservations: c.reservations}
	c.consolidation = &consolidationSchedule{Scope: s, brakes: c.brakes, mergeSearchedAt: now, throttle: scaledown.NewSearchThrottle(searchSchedule)}
	c.horizon = &savingHorizon{demand: c.demand, needs: map[string]needHistory{}}
	c.replacer = replacer{
		Scope:    s,
		demand:   c.demand,
		machines: c.machines,
		reclaims: c.reclaims,
		brakes:   c.brakes,
		daemons:  nodetemplate.NewPendingDaemons(s, c.demand, index, c.machines.Corrections),
		renewals: renewals{demand: c.demand, machines: c.machines, idle: c.idle, gaps: map[inventory.Pool]renewalGap{}},
		closing:  closing{Scope: s, demand: c.demand, machines: c.machines, brakes: c.brakes},
		repairs:  &repairs{Scope: s, machines: c.machines, brakes: c.brakes},
	}
	c.keepReasons = &keepReasons{
		Scope:          s,
		demand:         c.demand,
		machines:       c.machines,
		reclaims:       c.reclaims,
		brakes:         c.brakes,
		surplus:        c.surplus,
		idle:           c.idle,
		unusedLaunches: c.unusedLaunches,
	}
}

// accept updates the cluster's demand from a roll-up, and updates the machines that the roll-up mentions. If the roll-up is ignored, the error
// says why.
func (c *cluster) accept(now time.Time, r *rollups.RollUp) error {
	wasSilent := now.Sub(c.demand.HeardAt) >= c.Policy.SilentAfter
	if err := c.sessions.Admit(now, r, c.demand.Last, wasSilent); err != nil {
		return err
	}
	isStalled := func(m *machine.Machine) bool { return m.Stalled }
	if !r.SameAttempts(c.demand.Last) && slices.ContainsFunc(c.machines.Sorted(), isStalled) {
		c.Wake(now)
	}
	isFirst := !c.demand.Reported
	successors := c.demand.Successors
	c.demand.Update(now, r, c.isBusy())
	if !c.demand.Successors.Equal(successors) && slices.ContainsFunc(c.machines.Sorted(), c.demand.BlocksReplacement) {
		c.Wake(now) // a grace period may have waited for these successors
	}
	if isFirst {
		c.recheckRestoredDrains(now)
	}
	// If the survey includes a machine, its Node exists. The cluster's report about the new Node may arrive later.
	for _, m := range c.machines.Sorted() {
		if m.InFlight() && r.Surveys(m.ID) {
			c.machines.Registered(now, m)
		}
	}
	c.machines.UpdateForeign(now)
	c.machines.UpdateEnded()
	return nil
}

// recheckRestoredDrains compares the drains loaded from the store with the first roll-up, and cancels any drain that the roll-up does not
// confirm. The stored state may come from a backup, so it may contain drains that were cancelled long ago.
func (c *cluster) recheckRestoredDrains(now time.Time) {
	for _, m := range c.machines.Sorted() {
		canWithdraw := m.State == machine.Reclaiming && m.Cause != capacity.RemovalInterrupted
		if canWithdraw && c.machines.NodeHealth.NotDraining(m) {
			c.reclaims.withdraw(now, m, "the cluster does not drain it any more")
		}
	}
	// Machines that were surplus when the state was stored may be in use by now. So limit each cost-saving instruction to the drains that have
	// already begun. Only a new plan can allow more drains.
	nodes := c.demand.Last.Nodes
	for _, r := range c.reclaims.all {
		if !r.isSaving() || r.LeftToSelect == 0 {
			continue
		}
		startedDrains := c.machines.Count(func(m *machine.Machine) bool {
			return r.matches(m) && (nodes.Draining.Has(m.ID) || nodes.Drained.Has(m.ID))
		})
		r.LeftToSelect = min(r.LeftToSelect, int32(startedDrains))
		c.ScheduleSaveAndPublish()
	}
}

// awaitsOmittedSurvey reports whether the last roll-up was loaded from the store, and had been stored without its survey (the list of pods on
// each machine).
//
// Such a cluster is not planned until its next roll-up arrives, although its deadlines are still enforced. Without the survey, the planner
// would have to guess where the pods run, and could launch machines for pods that already have a node.
func (c *cluster) awaitsOmittedSurvey() bool { return c.demand.Last.SurveyOmitted }

// awaitsProvider reports whether the cluster has machines of a provider that is no longer configured, for example because an upgrade has lost
// the chart's values. Such a cluster is not planned, so no deadline ends a machine, and its record stays valid for that provider.
// Simulated machines do not count, because restore has removed them.
func (c *cluster) awaitsProvider() bool {
	return c.NoProvider && slices.ContainsFunc(c.machines.Sorted(), (*machine.Machine).UsesStock)
}

// isBusy reports whether machines are being drained, or whether some pods of the last plan have not reached their planned machines yet. A busy
// cluster is planned without delay after each change, because any new pod may take room that the plan counts on.
func (c *cluster) isBusy() bool {
	hasPodsOnTheirWay := func(v plan.Verdict) bool {
		// Unlocated counts the pods that do not run anywhere. The plan has no machine for v.Short of them, so any pods beyond that number have
		// a planned machine but are not running on it yet.
		return v.InFlight > 0 || c.demand.Unlocated(v.NeedID) > v.Short
	}
	return len(c.reclaims.all) > 0 || slices.ContainsFunc(c.verdicts.all, hasPodsOnTheirWay)
}

// observe processes what the cluster reports about a machine. If the report is about a drain, it also updates the drain instruction.
func (c *cluster) observe(now time.Time, m *machine.Machine, o rollups.Observation) {
	c.machines.Observe(now, m, o)
	r := c.reclaims.byID(o.ReclaimID)
	if r == nil {
		return
	}
	switch o.State {
	case rollups.ObservedKept:
		c.reclaims.recordRefusal(now, r, m, o.Message)
	case rollups.ObservedDraining, rollups.ObservedDrained:
		justSelected := c.reclaims.recordProgress(now, r, m, o.State == rollups.ObservedDrained)
		clusterChoseMachine := r.Machine == "" // the instruction did not name a specific machine
		if justSelected && clusterChoseMachine {
			m.RanEmpty = c.demand.RanEmpty(m)
			c.surplus.recordSelection(m)
			c.verdicts.recordRemoval(m, r.Cause, r.isForGuarantee)
		}
	}
}
