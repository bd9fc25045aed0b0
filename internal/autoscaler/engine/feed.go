package engine

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/catalogue"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// maxFailedShown is the maximum number of failed machines in a feed. Only the latest failures are shown, because an offering may keep failing
// for hours.
const maxFailedShown = 100

// Feed returns the feed of a cluster. The caller has to set the feed's session, sequence and time.
//
// A feed should reveal as little as possible about other clusters. So if other clusters share the stock, the remaining stock is rounded with
// plan.Coarse. The cluster's own reserved machines are added after rounding. Its limits may lower the result.
func (e *Engine) Feed(now time.Time, clusterID string) *fleetpb.FeedState {
	c := e.clusters[clusterID]
	if c == nil { // an unknown cluster still gets the offerings, but is not added to the engine
		c = e.newCluster(clusterID, now)
	}
	out := &fleetpb.FeedState{
		ClusterId: clusterID,
		Survey:    c.demand.Survey,
		Staying:   c.keepReasons.rows(),
		Awaited:   c.demand.Successors.Awaited(),
	}
	builder := feedBuilder{
		Scope:         c.Scope,
		out:           out,
		reserved:      c.reservations.usableByOffering(),
		idleElsewhere: e.idle.idleElsewhere(clusterID),
		pausedDomains: c.machines.Backoffs.Closed(now),
		limits:        append(sizeLimits(c.machines, c.demand.Last.Quotas), unreadableQuotaLimits(c.demand.Last.Quotas)...),
		roundsStock:   e.sharesStock(clusterID),
		quotesErrors:  e.mayQuoteErrors(clusterID),
		shapes:        map[string][]listedShape{},
		devices:       c.devices,
	}
	out.Ended = c.machines.Ended()
	e.addProblems(out, c)
	out.DeviceTemplates = c.devices.Rows()
	singleOfferings, summaries := c.catalogue.Rows(c.machines.Corrections, c.machines.Sorted())
	for _, i := range singleOfferings {
		builder.addOffering(i, c.catalogue.Outline(c.machines.Corrections, e.outlines[c.Stock], i))
	}
	for i := range summaries {
		builder.addSummary(&summaries[i])
	}
	out.Terminating = c.terminatingIDs()
	// Without a provider, no node is promised. No node is closed or drained either, because it could be neither replaced nor terminated.
	if !c.NoProvider {
		builder.addMachines(c.machines, c.demand, nodelabels.KeysOf(c.demand.Last.Needs, c.demand.Last.Daemons))
		out.Closed = append(c.replacer.closing.closedIDs(), c.replacer.closing.closedWhileStarting()...)
		slices.Sort(out.Closed)
		out.Reclaims = c.reclaimRows(now)
		out.Retiring = retiringRows(c.retiring.all)
	}
	out.Verdicts = verdictRows(c.verdicts.all)
	hasFailedCall := c.needsWithFailedLaunchCalls()
	for _, v := range out.Verdicts {
		v.Stalled = c.NoProvider || c.verdicts.blocked || hasFailedCall[v.NeedId]
		v.Protected = v.Short > 0 && c.verdicts.describeProtection(v.NeedId) != ""
		v.Slowed = v.Short > 0 && now.Before(c.unusedLaunches.PausedUntil(v.NeedId))
	}
	return out
}

func (c *cluster) terminatingIDs() (ids []string) {
	for _, m := range c.machines.Sorted() {
		if m.State == machine.Terminating {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (c *cluster) reclaimRows(now time.Time) (rows []*fleetpb.Reclaim) {
	for _, r := range c.reclaims.all {
		if row := c.reclaimRow(now, r); row.Count > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

// reclaimRow converts a drain instruction to its row in the feed. The row tells the cluster how many machines to drain (Count), and which
// machines to choose from (Candidates). Both fields include the machines that are already being drained.
func (c *cluster) reclaimRow(now time.Time, r *instruction) *fleetpb.Reclaim {
	draining, selectable := c.reclaims.candidates(now, r)
	row := &fleetpb.Reclaim{
		Id:            r.ID,
		Reason:        machine.WithoutQuote(r.Reason),
		Count:         int32(len(draining)),
		Below:         r.priorityLimit(),
		Cause:         string(r.Cause),
		Forced:        r.Forced,
		Targets:       wire.StandingToProto(r.targets),
		SavingPerHour: r.saving,
	}
	// If the cluster's share limits its priority to less than the claimant's, no pod keeps a machine by its priority. The protocol uses the
	// highest value for a forced drain.
	if r.Cause == capacity.RemovalPreempted && c.FleetPriority(math.MaxInt32) < r.BelowPriority {
		row.Below = new(int32(math.MaxInt32 - 1))
	}
	if m := c.machines.ByID[r.Machine]; m != nil && m.Cause == capacity.RemovalReplaced {
		row.SparesJobs = m.SparesJobs(m.Replaced.Kind)
		row.AtDeadline = m.IsDeadline(m.Replaced.Kind)
		row.DespiteFailures = c.brakes.mayCauseFailures(m)
	}
	// Machines that are being drained to save money may become due for replacement during the drain. If all of them have, the planner treats
	// the drain as a replacement, so tell the cluster to do the same.
	allAreReplaced := !slices.ContainsFunc(draining, func(m *machine.Machine) bool { return !m.IsReplaced() })
	if r.isSaving() && r.LeftToSelect == 0 && allAreReplaced {
		row.Cause = string(capacity.RemovalReplaced)
		row.SparesJobs = true
	}
	// After a restart, a stored cost-saving instruction may be outdated until the first roll-up arrives. Until then, the cluster may continue
	// the drains that have begun, but may start a new drain only on an empty Node.
	mayBeOutdated := r.isSaving() && !c.demand.Reported
	row.OnlyEmpty = r.onlyEmpty || mayBeOutdated
	row.EmptyCount = c.brakes.emptyCount(r, draining, selectable)
	candidates := draining
	if r.LeftToSelect > 0 {
		row.Count += min(r.LeftToSelect, int32(len(selectable)))
		candidates = append(candidates, selectable...)
	}
	for _, m := range candidates {
		row.Candidates = append(row.Candidates, m.ID)
	}
	return row
}

// needsWithFailedLaunchCalls returns the set of needs that are waiting for a failed launch call to be retried, because some of their pods are
// planned on that call's machine.
func (c *cluster) needsWithFailedLaunchCalls() map[string]bool {
	needs := map[string]bool{}
	for _, m := range c.machines.Sorted() {
		if m.State == machine.Requested && m.Retried {
			for id := range m.Assignment.Pods {
				needs[id] = true
			}
		}
	}
	return needs
}

// retiringRows returns a row for each retiring machine that should get a taint. It allocates all rows at once, because there may be thousands.
func retiringRows(all []plan.Retiring) (out []*fleetpb.RetiringMachine) {
	rows := make([]fleetpb.RetiringMachine, len(all))
	for i, r := range all {
		if !r.Untainted {
			rows[i] = fleetpb.RetiringMachine{Id: r.Machine, SavingPerHour: r.Savings, EvictionPrice: r.EvictionPrice}
			out = append(out, &rows[i])
		}
	}
	return out
}

// verdictRows returns a row for each verdict. It allocates all rows at once, because there may be thousands.
func verdictRows(all []plan.Verdict) (out []*fleetpb.Verdict) {
	rows := make([]fleetpb.Verdict, len(all))
	out = slices.Grow(out, len(all))
	for i, v := range all {
		rows[i] = fleetpb.Verdict{
			NeedId:          v.NeedID,
			State:           string(v.State),
			Met:             v.Met,
			InFlight:        v.InFlight,
			Short:           v.Short,
			Reason:          v.Reason,
			NearestOffering: v.Nearest,
		}
		out = append(out, &rows[i])
	}
	return out
}

// feedBuilder adds offerings and machines to a feed. To keep the feed small, their rows refer to shapes. A shape is a set of labels, resources
// and taints that the feed lists only once.
type feedBuilder struct {
	*scope.Scope
	out *fleetpb.FeedState
	// reserved counts the machines that only this cluster can launch, by offering and domain.
	reserved map[string]map[string]int32
	// idleElsewhere counts the machines that other clusters give up on request, by source.
	idleElsewhere map[inventory.Pool]int32
	// pausedDomains maps an offering to the domains in which launches are paused.
	pausedDomains map[string][]string
	// limits are what is left under the limits on the size of the cluster.
	limits []plan.Limit
	// roundsStock is true if the feed must show only a rounded stock, because other clusters share the stock.
	roundsStock bool
	// quotesErrors is the result of Engine.mayQuoteErrors.
	quotesErrors bool
	// shapes maps an offering to its shapes that are already in the feed.
	shapes  map[string][]listedShape
	devices *nodetemplate.DeviceTemplates
}

// listedShape is a shape with its index in FeedState.Shapes.
type listedShape struct {
	catalogue.NodeShape
	index int32
}

// describes reports whether a node's row in the feed can refer to this shape. The node must have the same resources and taints as the shape,
// and all of the shape's labels. It may have further labels.
func (s listedShape) describes(node catalogue.NodeShape) bool {
	if !maps.Equal(s.Allocatable, node.Allocatable) || !slices.EqualFunc(s.Taints, node.Taints, catalogue.SameTaint) {
		return false
	}
	return labels.ValidatedSetSelector(s.Labels).Matches(labels.Set(node.Labels))
}

// shapeFor returns the index of a shape that describes a node. It adds a shape to the feed if there is none.
func (f feedBuilder) shapeFor(offering string, node catalogue.NodeShape) int32 {
	for _, shape := range f.shapes[offering] {
		if shape.describes(node) {
			return shape.index
		}
	}
	index := int32(len(f.out.Shapes))
	f.shapes[offering] = append(f.shapes[offering], listedShape{NodeShape: node, index: index})
	row := &fleetpb.NodeShape{Labels: node.Labels, Resources: node.Allocatable.Strings(), Taints: wire.TaintsToProto(node.Taints)}
	f.out.Shapes = append(f.out.Shapes, row)
	return index
}

// stockLeft returns how many machines the cluster can launch now of the offering at this index in Stock.Offerings, and what that number means.
func (f feedBuilder) stockLeft(index int, limits *rowLimits) (int64, fleetv1alpha1.Stock) {
	o := &f.Stock.Offerings[index]
	domains := f.withIdle(o.Name, f.Stock.Remaining()[index].Domains)
	canLaunch := func(d *capacity.Domain) bool {
		return !f.NoProvider && !f.Unreachable && !slices.Contains(f.pausedDomains[o.Name], d.Name)
	}
	var free, reserved int64
	for i := range domains {
		if d := &domains[i]; canLaunch(d) {
			free += int64(d.Available)
			reserved += int64(f.reserved[o.Name][d.Name])
		}
	}
	if f.roundsStock {
		free = plan.Coarse(free)
	}
	accuracy := stockAccuracy(o, free, f.roundsStock)
	if len(f.limits) == 0 {
		return free + reserved, accuracy
	}
	allowed := limits.allowed(o, domains, func(d *capacity.Domain) int32 {
		if !canLaunch(d) {
			return 0
		}
		return int32(min(int64(d.Available)+int64(f.reserved[o.Name][d.Name]), math.MaxInt32))
	})
	switch {
	case allowed >= free+reserved:
		return free + reserved, accuracy
	case f.roundsStock && !limits.leaveExactly(allowed):
		// With a limit for only some domains, the number would reveal the exact stock of the others.
		allowed = plan.Coarse(allowed)
		return allowed, stockAccuracy(o, allowed, true)
	}
	return allowed, stockAccuracy(o, allowed, false)
}

// withIdle adds the idle machines of other clusters to the stock of an offering's domains. Otherwise a workload in Kueue would never ask for them.
func (f feedBuilder) withIdle(offering string, domains []capacity.Domain) []capacity.Domain {
	if len(f.idleElsewhere) == 0 {
		return domains
	}
	domains = slices.Clone(domains)
	for i := range domains {
		d := &domains[i]
		pool := inventory.Pool{Offering: offering, Domain: d.Name}
		if idle := f.idleElsewhere[f.Stock.Source(pool)]; idle > 0 {
			d.Available += min(idle, max(f.Stock.Total(pool)-d.Available, 0))
		}
	}
	return domains
}

// addOffering adds the row for the offering at this index in Stock.Offerings. The outline describes the offering's new nodes.
func (f feedBuilder) addOffering(index int, outline catalogue.Outline) {
	limits := newRowLimits(f.limits)
	count, accuracy := f.stockLeft(index, limits)
	row := f.addRow(&f.Stock.Offerings[index], outline, count)
	row.Stock = string(accuracy)
	row.Limits = limits.rows(f.roundsStock)
	row.DeviceTemplate = f.devices.Largest(index)
}

// addSummary adds one row that represents several offerings of a large catalogue. The row has the lowest price and the total stock of these
// offerings. Its stock is marked as unknown, because a pod may fit only some of them.
func (f feedBuilder) addSummary(summary *catalogue.Summary) {
	combined := provider.Offering{StockUnknown: true}
	combined.Name = summary.Name
	combined.Cost = math.Inf(1)
	limits := newRowLimits(f.limits)
	var count int64
	for _, i := range summary.Members {
		o := &f.Stock.Offerings[i]
		combined.Cost = min(combined.Cost, o.Cost)
		combined.Atomic = combined.Atomic || o.Atomic
		available, _ := f.stockLeft(i, limits)
		if availability(o, available) != fleetv1alpha1.AvailabilityNone {
			count += available
		}
	}
	shared := limits.rows(f.roundsStock)
	for _, l := range shared {
		count = min(count, int64(nodesWithin(l)))
	}
	row := f.addRow(&combined, summary.Nodes, count)
	row.Limits = shared
	row.Stock = string(fleetv1alpha1.StockUnknown)
	row.Summarizes = int32(len(summary.Members))
	row.DeviceTemplate = f.devices.Largest(summary.Members...)
}

// addRow adds the row for an offering to the feed, and returns the row. The outline describes the offering's new nodes.
func (f feedBuilder) addRow(o *provider.Offering, outline catalogue.Outline, availableMachines int64) *fleetpb.Offering {
	row := &fleetpb.Offering{
		Name:                       o.Name,
		Shape:                      f.shapeFor(o.Name, outline.NodeShape),
		Requirements:               outline.Requirements,
		OptionalLabels:             outline.Optional,
		AvailableCount:             int32(min(availableMachines, math.MaxInt32)),
		Availability:               string(availability(o, availableMachines)),
		Cost:                       o.Cost,
		SupportsAtomicProvisioning: o.Atomic,
		DryRun:                     f.Policy.DryRun,
	}
	if o.ProvisioningTime > 0 {
		row.EstimatedProvisioningTime = durationpb.New(o.ProvisioningTime)
	}
	f.out.Offerings = append(f.out.Offerings, row)
	return row
}

// availability returns how likely a launch of the offering is to succeed. It returns None if no machines are available. Otherwise it uses the
// provider's estimate, which defaults to High. If the stock is unknown, it returns at most Medium.
func availability(o *provider.Offering, available int64) fleetv1alpha1.Availability {
	if available == 0 {
		return fleetv1alpha1.AvailabilityNone
	}
	estimate := fleetv1alpha1.Availability(o.Availability)
	switch estimate {
	case fleetv1alpha1.AvailabilityNone, fleetv1alpha1.AvailabilityLow, fleetv1alpha1.AvailabilityMedium:
		return estimate
	}
	if o.StockUnknown {
		return fleetv1alpha1.AvailabilityMedium
	}
	return fleetv1alpha1.AvailabilityHigh
}

// stockAccuracy returns whether the stock in a feed is exact, rounded or unknown. It uses only the number that the feed shows, so that the
// result reveals nothing more about the real stock.
func stockAccuracy(o *provider.Offering, shownStock int64, roundsStock bool) fleetv1alpha1.Stock {
	if o.StockUnknown {
		return fleetv1alpha1.StockUnknown
	}
	largerStockLooksTheSame := roundsStock && plan.Coarse(shownStock+1) == shownStock
	if largerStockLooksTheSame {
		return fleetv1alpha1.StockRounded
	}
	return fleetv1alpha1.StockExact
}

// upcomingPhases maps the state of a machine to its phase as an UpcomingMachine. Machines in other states are not listed as upcoming.
var upcomingPhases = map[machine.State]fleetv1alpha1.UpcomingNodePhase{
	machine.Requested:  fleetv1alpha1.UpcomingNodeProvisioning,
	machine.Launched:   fleetv1alpha1.UpcomingNodeLaunched,
	machine.Registered: fleetv1alpha1.UpcomingNodeRegistered,
	machine.Failed:     fleetv1alpha1.UpcomingNodeFailed,
}

// addMachines adds a row for each machine that is starting or has recently failed.
func (f feedBuilder) addMachines(machines *lifecycle.Machines, demand *rollups.Demand, keys nodelabels.Keys) {
	var failed []*machine.Machine
	hostsInService := sync.OnceValue(machines.HostsInService)
	slowestStarts := failures.SlowestStarts(machines.Sorted())
	for _, m := range machines.Sorted() {
		switch {
		case m.State == machine.Failed:
			failed = append(failed, m)
		case m.InFlight():
			row := f.addMachine(m, plannedPods(m, demand), keys)
			row.StartupDeadline = startupDeadline(m, machines.RegistrationTimeouts.Limit(machines.Scope, m, slowestStarts))
			// OwnsHost lets the manager find the machine's Node by name or provider ID. That is safe only if no running machine has the same
			// name or provider ID.
			row.OwnsHost = m.State != machine.Requested && !hostsInService().HasAny(m.ProviderID, m.NodeName)
		}
	}
	slices.SortStableFunc(failed, func(a, b *machine.Machine) int { return b.Since.Compare(a.Since) })
	for _, m := range failed[:min(len(failed), maxFailedShown)] {
		f.addMachine(m, plannedPods(m, demand), keys)
	}
}

// startupDeadline returns when the manager should stop waiting for drivers and startup taints on a machine's Node, and report the Node as
// Ready. It returns nil if there is no Node yet.
//
// The deadline comes before the autoscaler would terminate the machine for not becoming Ready. This matters because a startup taint may never
// be removed, and a node that runs pods despite the taint must not be terminated.
func startupDeadline(m *machine.Machine, registrationLimit time.Duration) *timestamppb.Timestamp {
	const (
		// Package lifecycle gives a Node readyLimitFactor times the registration limit to become Ready.
		readyLimitFactor = 2
		// The manager waits for three quarters of that time.
		waitedQuarters = 3
		allQuarters    = 4
	)
	readyLimit := readyLimitFactor * registrationLimit
	wait := readyLimit * waitedQuarters / allQuarters
	switch {
	case m.BeingAdopted():
		return timestamppb.New(m.RequestedAt.Add(wait))
	case m.State == machine.Registered:
		return timestamppb.New(m.Since.Add(wait))
	}
	return nil
}

// plannedPods returns how many pods of each need the cluster's scheduler should send to a starting machine.
//
// It omits needs that prefer to be spread over zones and whose pods are all running already. When such a pod is evicted, its successor should
// return to the same zone, but the scheduler would send it to any planned machine in any zone. Gangs are never omitted.
func plannedPods(m *machine.Machine, demand *rollups.Demand) map[string]int32 {
	pods := maps.Clone(m.Assignment.Pods)
	maps.DeleteFunc(pods, func(id string, _ int32) bool {
		need := demand.Needs[id]
		if need == nil || need.Profile.Group != nil {
			return false
		}
		allPodsRun := need.Pending+need.Headroom == 0
		return allPodsRun && podspread.RulesOf(need.Profile.Spread, need.Profile.AntiAffinity).PrefersZones()
	})
	return pods
}

// addMachine adds the row for an upcoming machine to the feed, and returns the row. The row refers to a shape, and lists only the labels that
// the shape does not have.
func (f feedBuilder) addMachine(m *machine.Machine, pods map[string]int32, keys nodelabels.Keys) *fleetpb.UpcomingMachine {
	node := catalogue.NodeShape{Labels: keys.Node(m.KnownLabels()), Allocatable: f.devices.Awaited(m), Taints: m.Taints}
	shape := f.shapeFor(m.Offering, node)
	row := &fleetpb.UpcomingMachine{
		Id:         m.ID,
		Shape:      shape,
		Labels:     map[string]string{},
		Phase:      string(upcomingPhases[m.State]),
		NodeName:   m.NodeName,
		ProviderId: m.ProviderID,
		Message:    machine.WithoutQuote(m.Message),
		Plan:       pods,
	}
	if f.quotesErrors && row.Message != m.Message {
		row.PrivateMessage = lifecycle.Shorten(m.Message)
	}
	for key, value := range node.Labels {
		if !inventory.HasLabel(f.out.Shapes[shape].Labels, key, value) {
			row.Labels[key] = value
		}
	}
	if !m.RequestedAt.IsZero() {
		row.ProvisioningStartTime = timestamppb.New(m.RequestedAt)
		if o := f.Offering(m.Offering); o != nil && o.ProvisioningTime > 0 {
			row.EstimatedReadyTime = timestamppb.New(m.RequestedAt.Add(o.ProvisioningTime))
		}
	}
	f.out.Machines = append(f.out.Machines, row)
	return row
}

// Publish schedules a new feed for a cluster. The cluster has to exist.
func (e *Engine) Publish(id string) { e.clusters[id].SchedulePublish() }
