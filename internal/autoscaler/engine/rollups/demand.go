package rollups

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/protobuf/proto"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	// maxSpans bounds the spans of plans and launches in the trace of a roll-up.
	maxSpans = 100
	// correctDelay is how long after its last binding a scheduler has probably tried all pending pods. It is also the time
	// between two corrections for a scheduler that does not read plans.
	correctDelay = 2 * time.Second
	// staticRoomDelay is how long the plan for a change of the room on static nodes may wait. Only savings depend on that room.
	staticRoomDelay = time.Minute
)

// Demand is what a cluster's roll-ups have said.
type Demand struct {
	*scope.Scope
	// Last is the last roll-up, and Needs are its needs by ID. Both are empty unless Known is set.
	Last  *RollUp
	Needs map[string]*podneeds.Need
	Known bool
	// Successors is from the last roll-up that had any.
	Successors Successors
	// kept is from the last roll-up.
	kept keptNodes
	// HasHeadroom: a need has some.
	HasHeadroom bool
	// rollUps counts the values of Last.
	rollUps uint64
	// located is how many pods of each need the survey has.
	located map[string]int32
	// planned are the needs for which the machines' plans were made, if the needs have changed since.
	planned []podneeds.Need
	history demandHistory
	// Reported: there was a roll-up since the process started. Silent: there was none for Policy.SilentAfter.
	Reported, Silent bool
	HeardAt          time.Time
	// BoundAt is when the number of pods with a node last increased, and correctedAt when a plan was last adjusted to where pods run.
	BoundAt, correctedAt time.Time
	// dequeuedAt is like BoundAt, but only for needs with pending pods. Pods that are bound at their first attempt show no backlog.
	dequeuedAt time.Time
	// pendingSince is since when each need has had pending pods without a break.
	pendingSince map[string]time.Time
	// IgnoresPlans is from the last roll-up with pending pods: only those say which scheduler the cluster uses.
	IgnoresPlans bool
	// Survey: roll-ups have to say which pods run on which machines.
	Survey bool
	// blockedReason is why nothing is launched for the demand until blockedUntil.
	blockedReason string
	blockedUntil  time.Time
	// trace is that of the last roll-up, and spans is how many spans were added to it.
	trace trace.SpanContext
	spans int
}

// NewDemand returns the demand of a cluster without a roll-up. Its silence counts from now.
func NewDemand(s *scope.Scope, now time.Time) *Demand {
	return &Demand{Scope: s, Last: &RollUp{}, HeardAt: now}
}

// Update takes a roll-up that is accepted. If the cluster is busy, no change is routine.
func (d *Demand) Update(now time.Time, r *RollUp, busy bool) {
	d.Heard(now, r)
	last := d.Last
	sameSetting := d.Known && reflect.DeepEqual(last.Daemons, r.Daemons) && reflect.DeepEqual(last.Quotas, r.Quotas) &&
		proto.Equal(last.Message.GetDevices(), r.Message.GetDevices())
	if !reflect.DeepEqual(last.Quotas, r.Quotas) {
		d.SchedulePublish() // the counts in the feed are within the quotas
	}
	same := sameSetting && r.SameNeeds(last)
	// A new sequence without new content need not be stored, as a late message with the same content does no harm.
	hasNodes := func(r *RollUp) bool { return r.Message.GetNodes().GetManaged() > 0 }
	if !same || last.Session != r.Session || hasNodes(last) != hasNodes(r) {
		d.Pending.StoresRollUp = true
		d.Touched[d.ID] = true
	}
	if !d.Known {
		d.BoundAt = now
		d.dequeuedAt = now
	}
	for i := range r.Needs {
		if n := &r.Needs[i]; n.Count-n.Pending > d.Running(n.ID) {
			d.BoundAt = now
			if !d.pendingSince[n.ID].IsZero() {
				d.dequeuedAt = now
			}
		}
	}
	if r.Trace.IsSampled() {
		d.trace = r.Trace
		d.spans = 0
	} else if d.QueueEntry.Phase == scope.Idle {
		d.trace = trace.SpanContext{}
	}
	if !same && d.planned == nil {
		d.planned = last.Needs
	}
	change := compareSurveys(last.Standing, r.Standing)
	switch {
	case !sameSetting || !d.Reported || last.Session != r.Session || !r.Nodes.SameRoom(last.Nodes):
		d.Wake(now)
	case same && r.SameSurvey(last):
	case busy:
		d.Wake(now)
	default:
		d.WakeWithin(now, d.routineDelay(r, change))
	}
	if !reflect.DeepEqual(last.StaticRoom, r.StaticRoom) {
		d.WakeWithin(now, staticRoomDelay)
	}
	if kept := r.Message.GetNodes().GetKept(); !proto.Equal(kept, last.Message.GetNodes().GetKept()) {
		d.kept = d.kept.next(kept)
		d.Wake(now)
	}
	d.follow(change)
	d.updateSuccessors(now, r.Message.GetSuccessors())
	d.set(now, r)
	if d.HasPending() {
		d.IgnoresPlans = r.Message.GetIgnoresPlans()
	}
	d.Reported = true
}

// set replaces the last roll-up.
func (d *Demand) set(now time.Time, r *RollUp) {
	d.Last = r
	d.Known = true
	d.Needs = make(map[string]*podneeds.Need, len(r.Needs))
	d.rollUps++
	d.HasHeadroom = false
	pendingSince := map[string]time.Time{}
	for i := range r.Needs {
		n := &r.Needs[i]
		d.Needs[n.ID] = n
		d.HasHeadroom = d.HasHeadroom || n.Headroom > 0
		if n.Pending > 0 {
			pendingSince[n.ID] = timeutil.Earliest(d.pendingSince[n.ID], now)
		}
	}
	d.pendingSince = pendingSince
	d.history.set(now, r.Pods())
}

// Restore takes a stored roll-up.
func (d *Demand) Restore(now time.Time, r *RollUp) {
	d.follow(compareSurveys(d.Last.Standing, r.Standing))
	d.set(now, r)
	d.IgnoresPlans = r.Message.GetIgnoresPlans()
	d.Successors = Successors{message: storedPart(r.Message.GetSuccessors())}
}

// PodsOn returns the pods of a machine in the last survey, and whether that has the machine. Each pass asks that several times for each machine.
func (d *Demand) PodsOn(m *machine.Machine) (pods map[string]int32, surveyed bool) {
	if m.Surveyed.RollUp != d.rollUps {
		pods, surveyed = d.Last.Standing[m.ID]
		m.Surveyed = machine.Surveyed{RollUp: d.rollUps, Pods: pods, Listed: surveyed}
	}
	return m.Surveyed.Pods, m.Surveyed.Listed
}

// RanEmpty reports whether pods may have run on a machine, and the survey shows that none does any more.
func (d *Demand) RanEmpty(m *machine.Machine) bool {
	return m.Cause == capacity.RemovalSurplus && d.Last.Standing != nil && len(d.Last.Standing[m.ID]) == 0 && d.BoundAt.After(m.ReadyAt)
}

// HasPods reports whether pods run on a machine. Without a survey, the plan has to tell.
func (d *Demand) HasPods(m *machine.Machine) bool {
	if pods, surveyed := d.PodsOn(m); surveyed {
		return len(pods) > 0
	}
	return m.Assignment.Leaving || len(m.Assignment.Pods) > 0
}

// Unprotected reports whether the survey shows that no pod forbids to replace a machine.
func (d *Demand) Unprotected(m *machine.Machine) bool {
	pods, surveyed := d.PodsOn(m)
	return surveyed && pods[""] <= d.Last.Unprotected[m.ID]
}

// Heard records that the cluster is not silent.
func (d *Demand) Heard(now time.Time, r *RollUp) {
	// A client that knows only the paper's fields does not state its period.
	period := cmp.Or(r.Message.GetPeriod().AsDuration(), min(now.Sub(d.Contact.HeardAt), d.Policy.SilentAfter/scope.MissedRollUps))
	d.Contact.Heard(now, max(scope.MissedRollUps*period, scope.ShortestGap))
	if d.Contact.Awaited {
		d.Contact.Awaited = false
		d.Wake(now)
	}
	d.HeardAt = now
	if d.Silent {
		d.Silent = false
		d.Note("", "demand reports are received again")
		d.SchedulePublish()
		d.Wake(now)
	}
}

// FallsSilent reports whether the cluster has just become silent.
func (d *Demand) FallsSilent(now time.Time) bool {
	if !d.Known || d.Silent || d.RequeueIfBefore(now, d.HeardAt.Add(d.Policy.SilentAfter)) {
		return false
	}
	d.Silent = true
	d.Note("", fmt.Sprintf("silent: no demand report for %s; its machines stay", d.Policy.SilentAfter))
	d.SchedulePublish()
	return true
}

// Block pauses all launches for the cluster.
func (d *Demand) Block(now time.Time, reason string) {
	d.blockedReason = reason
	d.blockedUntil = now.Add(d.Policy.BackoffMax)
}

// Blocked returns why launches are paused; empty if they are not.
func (d *Demand) Blocked(now time.Time) string {
	if d.RequeueIfBefore(now, d.blockedUntil) {
		return d.blockedReason
	}
	return ""
}

// TakePlanned returns the needs of the last plan, if they have changed since.
func (d *Demand) TakePlanned() (planned []podneeds.Need) {
	planned = d.planned
	d.planned = nil
	return planned
}

// Corrects reports whether the next plan is adjusted to pods that run elsewhere than planned. While a scheduler that reads
// plans is binding pods, pending pods are still expected on the machines that were launched for them.
func (d *Demand) Corrects(now time.Time) bool {
	if now.Before(d.nextCorrection()) {
		return false
	}
	d.correctedAt = now
	return true
}

func (d *Demand) nextCorrection() time.Time {
	if d.Last.Message.GetIgnoresPlans() && d.correctedAt.Before(d.BoundAt) {
		return d.correctedAt.Add(correctDelay)
	}
	if !d.HasPending() {
		return d.BoundAt.Add(correctDelay)
	}
	// Pods that the scheduler does not bind must not wait until it has nothing else to do.
	return timeutil.Earliest(d.dequeuedAt.Add(correctDelay), timeutil.Latest(d.correctedAt, d.firstPending()).Add(busyFactor*d.Policy.SettleTime))
}

// PendingFor returns for how long a need had had pending pods without a break, at the last roll-up.
func (d *Demand) PendingFor(id string) time.Duration {
	return d.HeardAt.Sub(cmp.Or(d.pendingSince[id], d.HeardAt))
}

// PendingSince returns since when a need has had pending pods without a break. It is zero if it has none.
func (d *Demand) PendingSince(id string) time.Time { return d.pendingSince[id] }

// HasPending reports whether any pod is pending.
func (d *Demand) HasPending() bool { return len(d.pendingSince) > 0 }

// firstPending returns since when the cluster has had pending pods.
func (d *Demand) firstPending() (since time.Time) {
	for _, at := range d.pendingSince {
		since = timeutil.Earliest(since, at)
	}
	return since
}

// SetSurvey sets whether roll-ups have to say where pods run. If so, the cluster is planned again as soon as a plan can be adjusted to that.
func (d *Demand) SetSurvey(now time.Time, survey bool) {
	if survey != d.Survey {
		d.Survey = survey
		d.SchedulePublish()
	}
	// Each binding moves the next correction, so the slack counts from the last one.
	if next := d.nextCorrection(); survey && now.Before(next) {
		d.RequeueIfBefore(now, timeutil.Latest(next, d.correctedAt.Add(d.QueueEntry.Slack)))
	}
}

// Running returns how many pods of a need have a node.
func (d *Demand) Running(id string) int32 {
	if n := d.Needs[id]; n != nil {
		return n.Count - n.Pending
	}
	return 0
}

// NeedOf returns a need that has some of the pods and that matches; nil if there is none. If several do, it is the one with the lowest ID.
func (d *Demand) NeedOf(pods map[string]int32, matches func(*podneeds.Need) bool) *podneeds.Need {
	for _, id := range slices.Sorted(maps.Keys(pods)) {
		if n := d.Needs[id]; n != nil && pods[id] > 0 && matches(n) {
			return n
		}
	}
	return nil
}

// Priority returns the highest priority of the pods that run on a machine or are planned there, as it counts in the fleet.
func (d *Demand) Priority(m *machine.Machine) int32 {
	highest := machine.PriorityNoPods
	for _, pods := range []map[string]int32{m.Assignment.Pods, d.Last.Standing[m.ID]} {
		for id, count := range pods {
			if n := d.Needs[id]; n != nil && count > 0 {
				highest = max(highest, n.Profile.Priority)
			}
		}
	}
	return d.FleetPriority(highest)
}

// Span returns the parent for another span. It is invalid if there is no trace, or if the trace has maxSpans.
func (d *Demand) Span() trace.SpanContext {
	d.spans++
	if d.spans > maxSpans {
		return trace.SpanContext{}
	}
	return d.trace
}

// IsGang reports whether all pods of the need start again if one is evicted. Neither a new template nor a DaemonSet is worth that.
func IsGang(n *podneeds.Need) bool { return n.Profile.Group != nil && n.Profile.Group.MinCount > 1 }

// Allows is Unprotected for one kind of replacement. At a deadline of the user, the pods of workloads that lack a replica may move, too.
func (d *Demand) Allows(m *machine.Machine, kind machine.ReplacementKind) bool {
	if !m.IsDeadline(kind) {
		return d.Unprotected(m)
	}
	pods, surveyed := d.PodsOn(m)
	return surveyed && pods[""] <= d.Last.Unprotected[m.ID]+d.Last.Degraded[m.ID]
}

// BlocksReplacement reports whether the survey shows protected pods on an outdated machine that waits for its drain.
func (d *Demand) BlocksReplacement(m *machine.Machine) bool {
	return m.AwaitsReplacement() && m.ReplacedAsOutdated() && d.Last.Standing[m.ID] != nil && !d.Allows(m, m.Replaced.Kind)
}
