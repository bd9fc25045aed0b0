package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// launcher carries out the part of a plan that adds capacity.
type launcher struct {
	*scope.Scope
	demand             *rollups.Demand
	flapping           *failures.Flapping
	machines           *lifecycle.Machines
	idleRetention      *scaledown.IdleRetention
	schedulingBackoffs *failures.SchedulingBackoffs
	unusedLaunches     *failures.UnusedLaunchBudget
	reservations       *reservations
}

// applyAssignments stores each existing machine's new assignment, which is the pods that the plan has placed on it. If an assignment has changed,
// it also schedules a save, and records any planned pods that the scheduler failed to place there.
func (l launcher) applyAssignments(now time.Time, p *plan.Plan) {
	for _, m := range l.machines.Sorted() {
		next, planned := p.Assignments[m.ID]
		if !planned {
			continue
		}
		m.Trial = p.Trials[m.ID]
		// If the planned pods equal the running pods, share one map for both. This cuts the memory used for a cluster by a fifth.
		if running, _ := l.demand.PodsOn(m); len(running) > 0 && maputil.Equal(running, next.Pods) {
			next.Pods = running
		}
		if sameAssignment(m.Assignment, next) {
			m.Assignment.Pods = next.Pods // the content is equal, but this lets the old map be freed
			continue
		}
		l.demand.Allot(now, m, next.Pods)
		l.recordUnplacedPods(now, m.Assignment, next)
		m.Assignment = next
		l.ScheduleSave()
		if m.InFlight() { // the feed shows the planned pods of machines that are not Ready yet
			l.expectRequestedResources(m)
			l.recordWantedDevices(m)
			l.SchedulePublish()
		}
	}
}

// recordUnplacedPods records the needs whose pods stayed pending although a machine had room for them. Assignment.Full lists these needs. To
// count each one only once, it skips the needs that the previous assignment already listed.
func (l launcher) recordUnplacedPods(now time.Time, previous, next plan.Assignment) {
	for _, needID := range next.Full {
		if !slices.Contains(previous.Full, needID) {
			l.schedulingBackoffs.Missed(now, needID)
		}
	}
}

// expectRequestedResources makes the manager wait until a starting machine's Node reports the resources that the planned pods request.
//
// A plan may rely on a resource that was not in the launch request. If a planned pod requests such a resource, the resource is added to
// Machine.Learned, which the feed passes to the manager.
func (l launcher) expectRequestedResources(m *machine.Machine) {
	awaited := m.KnownAllocatable()
	for name, amount := range l.machines.Corrections.PlannedSize(m) {
		requestsIt := func(n *podneeds.Need) bool { return n.Profile.Resources[name] > 0 }
		if awaited[name] != amount && l.demand.NeedOf(m.Assignment.Pods, requestsIt) != nil {
			m.Learned = m.Learned.Add(capacity.Resources{name: amount})
		}
	}
}

// recordWantedDevices adds the devices that the pods of a starting machine request to Machine.Wanted.
func (l launcher) recordWantedDevices(m *machine.Machine) {
	for name := range m.KnownAllocatable() {
		isNew := inventory.IsDevice(name) && !slices.Contains(m.Wanted.Get().Devices, name)
		if isNew && l.requestsResource(m, name) {
			m.Wanted.Edit().Devices = append(m.Wanted.Get().Devices, name)
		}
	}
}

// sameAssignment reports whether two assignments are equal. It runs for each machine after each plan, so it avoids reflect.DeepEqual, which
// would take a tenth of the engine's time.
func sameAssignment(a, b plan.Assignment) bool {
	return a.Leaving == b.Leaving && a.TargetUsage == b.TargetUsage && slices.Equal(a.Full, b.Full) && maputil.Equal(a.Pods, b.Pods)
}

// launch adds a machine in the state Requested for each launch of a plan, and subtracts the machines from the cluster's reservations. The
// provider is called later, after the machines are stored.
//
// If launches have recently failed in a pool, zone or offering, it adds only one machine there at a time, and skips the other launches.
// Launches for gangs are never skipped for this reason.
func (l launcher) launch(now time.Time, offerings []capacity.Offering, expectedSizes map[string]capacity.Resources, p *plan.Plan) {
	if len(p.Launches) == 0 {
		return
	}
	// Use the offerings that the plan was made with. The cluster's current offerings may have changed since.
	byName := make(map[string]*capacity.Offering, len(offerings))
	for i := range offerings {
		byName[offerings[i].Name] = &offerings[i]
	}
	firstMachineOfGang := map[string]string{}
	backoffsBeingRetried := l.machines.Trials()
	launched := map[inventory.Pool][]*machine.Machine{}
	// An area is a zone, an offering or a pool. A probe is a machine that tests whether a failing area works again.
	probedAreas := l.machines.UnhealthyPools.Probes(l.machines.Sorted())
	for _, launch := range p.Launches {
		offering := byName[launch.Offering]
		if offering == nil {
			continue
		}
		gang := l.gangKey(launch)
		pool := poolOfLaunch(&launch)
		zone := inventory.ZoneIn(offering, inventory.DomainOf(offering, launch.Domain))
		failingAreas := l.machines.UnhealthyPools.Among(failures.AreasOf(pool, zone))
		// A gang needs all its machines at once, so it cannot wait for a probe. Pods that only have to share a domain can start one by one.
		probeInProgress := probedAreas.HasAny(failingAreas...)
		isIndivisible := gang != "" && (offering.Atomic || l.demand.NeedOf(launch.Assignment.Pods, rollups.IsGang) != nil)
		if probeInProgress && !isIndivisible {
			l.Wake(now) // the next plan finds other machines for the pods
			continue
		}
		if gang == "" && !l.tryStartRetry(pool, backoffsBeingRetried) {
			continue
		}
		m := l.newMachine(now, offering, launch, expectedSizes[launch.Offering])
		m.Probe = len(failingAreas) > 0
		probedAreas.Insert(l.machines.UnhealthyPools.Tested(failures.AreasOfMachine(m))...)
		l.machines.Corrections.Expect(m)
		if offering.Atomic && gang != "" { // the provider launches all machines with the same Group, or none
			firstMachineOfGang[gang] = cmp.Or(firstMachineOfGang[gang], m.ID)
			m.Group = firstMachineOfGang[gang]
		}
		launched[pool] = append(launched[pool], m)
		l.addMachine(now, m, launch, p)
	}
	allLaunched := slices.Concat(slices.Collect(maps.Values(launched))...)
	l.unusedLaunches.Launched(allLaunched)
	l.reservations.consume(now, launched)
}

// tryStartRetry ensures that only one launch at a time retries a pool after a back-off. It returns false if any back-off that covers the pool
// is already in beingRetried. Otherwise it adds these back-offs to beingRetried, and returns true.
func (l launcher) tryStartRetry(pool inventory.Pool, beingRetried map[*failures.Backoff]bool) bool {
	backoffs := l.machines.Backoffs.Covering(pool)
	if slices.ContainsFunc(backoffs, func(b *failures.Backoff) bool { return beingRetried[b] }) {
		return false
	}
	for _, b := range backoffs {
		beingRetried[b] = true
	}
	return true
}

// addMachine adds a new machine to the cluster. It schedules the provider call that launches the machine, and a plan for the machine's
// registration deadline. If the machine is for new demand, it also updates the statistics that determine how long empty machines are kept.
func (l launcher) addMachine(now time.Time, m *machine.Machine, launch plan.Launch, p *plan.Plan) {
	if l.isForNewDemand(launch) {
		l.idleRetention.Launched(now, poolOfLaunch(&launch))
		planFoundSaving := p.FoundSavings // if so, the launch may belong to that saving, and is no sign of flapping
		if !planFoundSaving {
			l.flapping.Launched(now, launch)
		}
	}
	l.machines.Add(m)
	l.machines.Call(m)
	l.machines.NoteState(m, "", machine.Requested, "for "+describeLaunch(launch))
	l.ScheduleSaveAndPublish()
	l.RequeueAfter(now, l.Policy.RegistrationDeadline)
	if slices.ContainsFunc(p.Verdicts, isShort) {
		l.RequeueAfter(now, launchWindow) // by then, a limit on launches per minute may allow more launches
	}
}

// isForNewDemand reports whether a launch is caused by growing demand. It returns false for a consolidation, for a trial, and for pods that
// have already stayed pending on other new nodes.
func (l launcher) isForNewDemand(launch plan.Launch) bool {
	if isForConsolidation(launch) || len(launch.Trial) > 0 {
		return false
	}
	affectsLaunch := func(schedulingBackoff checkpoint.SchedulingBackoff) bool {
		return launch.Assignment.Pods[schedulingBackoff.Need] > 0
	}
	return !slices.ContainsFunc(l.schedulingBackoffs.All, affectsLaunch)
}

// maxOfferingNameInID is how many characters of the offering's name go into a machine's ID. The ID has to be a DNS label.
const maxOfferingNameInID = 50

func machineID(offering, random string) string {
	if len(offering) > maxOfferingNameInID {
		offering = strings.TrimRight(offering[:maxOfferingNameInID], "-")
	}
	return offering + "-" + random
}

// newMachine returns a machine in the state Requested for a launch. expectedSize holds the resources that earlier Nodes of the same offering
// reported. It is empty if they matched what the offering promises.
func (l launcher) newMachine(now time.Time, o *capacity.Offering, launch plan.Launch, expectedSize capacity.Resources) *machine.Machine {
	m := &machine.Machine{
		State:      machine.Requested,
		Since:      now,
		Cost:       inventory.CostIn(o, launch.Domain),
		Assignment: launch.Assignment,
		Trial:      launch.Trial,
		Learned:    expectedSize,
		Request: provider.Request{
			Ref:          provider.Ref{ID: machineID(o.Name, l.NewID())},
			Offering:     o.Name,
			Domain:       launch.Domain,
			Alternatives: launch.Alternatives,
			OtherDomains: launch.OtherDomains,
			Labels:       inventory.LabelsIn(o, launch.Domain),
			Allocatable:  o.Allocatable,
			Taints:       slices.Clone(o.Taints),
			RequestedAt:  now,
		},
	}
	maps.Copy(m.Labels, launch.Labels)
	if span := l.demand.Span(); span.IsValid() {
		m.Trace = &span
	}
	if currentOffering := l.Offering(o.Name); currentOffering != nil {
		isRequested := func(name corev1.ResourceName) bool { return l.requestsResource(m, name) }
		m.Template = currentOffering.TemplateFor(l.ID)
		m.Allocatable = inventory.WithoutUnrequested(m.Allocatable, currentOffering, isRequested)
		m.Learned = inventory.WithoutUnrequested(m.Learned, currentOffering, isRequested)
	}
	l.recordWantedDevices(m)
	return m
}

// requestsResource reports whether any pod that is planned on a machine requests a resource. If the machine is a trial, the needs that
// it is a trial for count too.
func (l launcher) requestsResource(m *machine.Machine, name corev1.ResourceName) bool {
	return slices.ContainsFunc(m.NeedIDs(), func(id string) bool {
		need := l.demand.Needs[id]
		return need != nil && need.Profile.Resources[name] > 0
	})
}

// gangKey returns a key that identifies a launch's gang and pool. It returns "" if no gang's pods are planned on the new machine.
func (l launcher) gangKey(launch plan.Launch) string {
	isGang := func(n *podneeds.Need) bool { return n.Profile.Group != nil }
	need := l.demand.NeedOf(launch.Assignment.Pods, isGang)
	if need == nil {
		return ""
	}
	return need.ID + " " + launch.Offering + " " + launch.Domain
}

// describeLaunch returns the purpose of a launch for the log, such as "3 pods of NEED in DOMAIN".
func describeLaunch(l plan.Launch) string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(l.Assignment.Pods)) {
		if pods := l.Assignment.Pods[id]; pods == 1 {
			parts = append(parts, "1 pod of "+id)
		} else {
			parts = append(parts, fmt.Sprintf("%d pods of %s", pods, id))
		}
	}
	for _, id := range l.Trial {
		parts = append(parts, "a trial with "+id)
	}
	return strings.Join(parts, ", ") + " in " + l.Domain
}

// cancelLaunches terminates the listed machines if they are still in the state Requested. Machines that are already launched may get pods at
// any moment, so they are skipped here and drained later.
//
// Even a machine in the state Requested may already run pods, because the provider's launch event may be late. So cancelLaunches acts only if
// a current roll-up has a survey, which shows where each pod runs. If the survey is missing, it returns false, and the caller has to ask for
// one.
func (l launcher) cancelLaunches(now time.Time, ids []string) bool {
	allPodsLocated := false
	for _, id := range ids {
		m := l.machines.ByID[id]
		if m == nil || m.State != machine.Requested {
			continue
		}
		hasCurrentRollUp := l.ReportedSince(now, time.Time{}) // if false, the next roll-up causes another plan
		if !hasCurrentRollUp {
			continue
		}
		allPodsLocated = allPodsLocated || l.demand.Last.LocatesAllPods()
		if !allPodsLocated {
			return false
		}
		l.machines.Terminate(now, m, "it is not needed any more")
	}
	return true
}
