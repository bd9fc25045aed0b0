package autoscaler

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// Engine is the state machine of the autoscaler. Its inputs are RollUp, Report, Event, Survey, SetOfferings and SetPolicy,
// each with the current time. At PassDue, call Begin, make the plans, and call Finish; Pass does all three. Then carry out
// the Work that Ready returns, and call Done. It is not safe for concurrent use.
//
// A crash does no harm if the records of a Work are stored before the rest of it is carried out.
type Engine struct {
	policy Policy
	plan   Planner
	newID  func() string

	clusters map[string]*cluster
	owner    map[string]*cluster // by machine ID
	// received are the provider's last offerings, and offerings the valid ones of them.
	received, offerings []provider.Offering
	// offeredSizes are the sizes of nodes by offering.
	offeredSizes map[string]offeredSize

	// used counts the machines that use the stock of a place.
	used map[place]int32
	// peers are the last shares of the other replicas, foreign their clusters by ID, and reserved the stock that these use or claim.
	peers    map[string]Share
	foreign  map[string]*foreign
	reserved map[place]int32
	// touched are the clusters that may have Work.
	touched map[*cluster]bool
	// due are the clusters to plan at passAt, because of an input.
	due []*cluster
	// timers has the clusters sorted by timedAt.
	timers timers
	// short are the clusters that are short of machines. They are planned again when stock becomes free.
	short map[string]*cluster
	freed bool
	// tombstones are machines that no longer exist, so that a delayed list does not add them again.
	tombstones map[string]time.Time

	// passAt is when the next pass is due because of an input; zero: there is none.
	passAt time.Time
	// publishedStock is the stock in the clusters' last feeds, and publishStockAfter is when they may be updated again.
	publishedStock    []int64
	publishStockAfter time.Time
	// publishStockAt is when that is due; zero: the stock has not changed.
	publishStockAt time.Time
	notes          []Note
}

// Planner is the type of plan.Fleet, which tests replace.
type Planner func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan

const (
	// tombstoneLife is longer than any listing takes.
	tombstoneLife = 10 * time.Minute
	// storeRetry is the pause after a failed write to the state store.
	storeRetry = time.Second
	// maxClusters bounds the number of clusters: without TLS, a caller may send any number of IDs.
	maxClusters = 100_000
	// maxFormer bounds the former sessions that are stored for a cluster.
	maxFormer = 16
)

// Note is a decision or observation for the log.
type Note struct {
	Cluster  string
	Subject  string // a machine, an instruction, or empty
	From, To MachineState
	Why      string
	// Took is the time from the request of a machine until its Node was Ready, or until the launch failed. In other notes it is 0.
	Took time.Duration
	// Trace is that of the roll-up for which the machine was requested.
	Trace trace.SpanContext
}

// NewEngine returns an engine without any state. newID returns unique strings of ten lower-case letters and digits.
func NewEngine(policy Policy, planner Planner, newID func() string) *Engine {
	return &Engine{
		policy: policy, plan: planner, newID: newID,
		clusters: map[string]*cluster{}, owner: map[string]*cluster{}, used: map[place]int32{}, touched: map[*cluster]bool{},
		short: map[string]*cluster{}, tombstones: map[string]time.Time{}, foreign: map[string]*foreign{}, offeredSizes: map[string]offeredSize{},
	}
}

func (e *Engine) cluster(id string, now time.Time) *cluster {
	c := e.clusters[id]
	if c == nil {
		c = newCluster(id)
		c.seenAt, c.feedDirty = now, true
		e.clusters[id] = c
		e.foreignToOwn(c)
	}
	e.touched[c] = true
	return c
}

func (e *Engine) note(cluster, subject string, from, to MachineState, why string) {
	e.notes = append(e.notes, Note{Cluster: cluster, Subject: subject, From: from, To: to, Why: why})
}

// changed schedules storing the cluster's record and publishing its feed.
func (e *Engine) changed(c *cluster) {
	c.recordDirty, c.feedDirty = true, true
	e.touched[c] = true
}

// wake schedules a plan for the cluster. The first input sets the time, so that many inputs do not delay it forever.
func (e *Engine) wake(now time.Time, c *cluster) {
	if c.planned > 0 {
		c.again = true
		return
	}
	if !c.due {
		c.due, e.due = true, append(e.due, c)
	}
	if e.passAt.IsZero() {
		e.passAt = now.Add(e.policy.PassDebounce)
	}
}

func (e *Engine) wakeAll(now time.Time, clusters map[string]*cluster) {
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		e.wake(now, clusters[id])
	}
}

func (e *Engine) enter(now time.Time, c *cluster, m *machine, to MachineState, why string) {
	note := Note{Cluster: c.id, Subject: m.ID, From: m.State, To: to, Why: why}
	if m.inFlight() && (to == Active || to == Failed) {
		note.Took, note.Trace = now.Sub(m.RequestedAt), m.trace
	}
	m.State, m.Since = to, now
	e.notes = append(e.notes, note)
	e.changed(c)
	e.wake(now, c)
}

// terminate starts to terminate a machine, whatever its state.
func (e *Engine) terminate(now time.Time, c *cluster, m *machine, why string) {
	e.enter(now, c, m, Terminating, why)
	m.Reclaim = ""
	e.call(m)
}

// fail terminates a machine that never became Ready. It remains visible for a while.
func (e *Engine) fail(now time.Time, c *cluster, m *machine, why string) {
	m.Message, m.Allotment = why, plan.Allotment{}
	c.flapping.gaveBackAt = time.Time{} // its replacement is no sign of flapping
	e.enter(now, c, m, Failed, why)
	e.call(m)
}

// call schedules the provider call that the machine's state requires, after the state is stored.
func (e *Engine) call(m *machine) {
	m.acceptedAt = time.Time{}
	c := e.owner[m.ID]
	c.calls[m.ID] = true
	e.touched[c] = true
}

// removeDeleted removes a machine that no longer exists. If the provider lists it again, it is terminated.
func (e *Engine) removeDeleted(now time.Time, c *cluster, m *machine, why string) {
	e.removeMachine(now, c, m, why)
	e.tombstones[m.ID] = now
}

// removeMachine removes a machine that the provider does not list. It was not terminated: if it is listed again, it is
// added, as pods may run there.
func (e *Engine) removeMachine(now time.Time, c *cluster, m *machine, why string) {
	e.note(c.id, m.ID, m.State, "", why)
	if m.usesStock() {
		e.freeStock(now, m)
	}
	c.remove(m)
	delete(e.owner, m.ID)
	e.changed(c)
	e.wake(now, c)
}

func (e *Engine) addMachine(c *cluster, m *machine) {
	m.Cluster = c.id
	c.add(m)
	e.owner[m.ID] = c
	if m.usesStock() {
		e.used[m.place()]++
	}
}

// freeStock returns a machine to the stock, for clusters that are short.
func (e *Engine) freeStock(now time.Time, m *machine) {
	if e.used[m.place()]--; e.used[m.place()] == 0 {
		delete(e.used, m.place())
	}
	if len(e.short) > 0 {
		e.freed = true
		e.passAt = earliest(e.passAt, now.Add(e.policy.PassDebounce))
	}
}

// RollUp updates the demand of a cluster. It returns false for a late message, which is ignored: it has a lower sequence
// than an earlier one of its session, or another session has replaced its session.
func (e *Engine) RollUp(now time.Time, r *RollUp) bool {
	c := e.cluster(r.Cluster, now)
	e.markActive(now, c)
	if r.late(c.rollUp) || slices.Contains(c.former, r.Session) {
		return false
	}
	if c.rollUp != nil && c.rollUp.Session != "" && c.rollUp.Session != r.Session {
		c.former = append(c.former, c.rollUp.Session)
		c.former = slices.Clone(c.former[max(0, len(c.former)-maxFormer):])
		c.recordDirty = true
	}
	same := c.rollUp != nil && reflect.DeepEqual(c.rollUp.Needs, r.Needs) && reflect.DeepEqual(c.rollUp.Daemons, r.Daemons) &&
		reflect.DeepEqual(c.rollUp.Quotas, r.Quotas)
	moved := c.rollUp != nil && !reflect.DeepEqual(c.rollUp.Standing, r.Standing)
	// A new sequence without new content need not be stored, as a late message with the same content does no harm.
	if !same || c.rollUp.Session != r.Session {
		c.rollUpDirty = true
	}
	if c.rollUp == nil || !same && r.boundMore(c.rollUp) {
		c.boundAt = now
	}
	if r.Trace.IsSampled() {
		c.trace, c.spans = r.Trace, 0
	} else if !c.due && c.planned == 0 {
		c.trace = trace.SpanContext{}
	}
	if !same && c.plannedRollUp == nil {
		c.plannedRollUp = c.rollUp
	}
	c.rollUp = r
	c.demand.set(now, r.pods())
	if !same || moved || !c.reported {
		e.wake(now, c)
	}
	c.reported = true
	return true
}

// markActive records that a cluster is not silent.
func (e *Engine) markActive(now time.Time, c *cluster) {
	c.seenAt = now
	if c.silent {
		c.silent, c.feedDirty, e.touched[c] = false, true, true
		e.note(c.id, "", "", "", "roll-ups are received again")
	}
}

// Seen records a roll-up that is equal to the last one.
func (e *Engine) Seen(at time.Time, clusterID string, sequence uint64) {
	if c := e.clusters[clusterID]; c != nil && c.rollUp != nil {
		e.markActive(at, c)
		c.rollUp.Sequence = max(c.rollUp.Sequence, sequence)
	}
}

// offeredSize is the size of an offering's nodes.
type offeredSize struct {
	allocatable capacity.Resources
	since       time.Time // zero: since the start of the process
}

// SetOfferings updates the provider's offerings. Their Available is the total stock. Invalid ones are ignored: a price of
// NaN, for example, would compare as the lowest.
func (e *Engine) SetOfferings(now time.Time, offerings []provider.Offering) {
	if reflect.DeepEqual(e.received, offerings) {
		return
	}
	e.received, e.offerings = offerings, nil
	seen := map[string]bool{}
	for _, o := range offerings {
		switch {
		case math.IsNaN(o.Cost) || math.IsInf(o.Cost, 0) || o.Cost < 0:
			e.note("", o.Name, "", "", fmt.Sprintf("offering ignored: cost: %v is not a price", o.Cost))
		case seen[o.Name]:
			e.note("", o.Name, "", "", "offering ignored: another one has the same name")
		default:
			e.offerings = append(e.offerings, o)
			e.recordSize(now, o)
		}
		seen[o.Name] = true
	}
	for _, c := range e.clusters {
		c.feedDirty, e.touched[c] = true, true
	}
	e.wakeAll(now, e.clusters)
}

// recordSize records when the size of an offering's nodes changes. The size of older nodes does not matter for new ones.
func (e *Engine) recordSize(now time.Time, o provider.Offering) {
	last, known := e.offeredSizes[o.Name]
	if known && maps.Equal(last.allocatable, o.Allocatable) {
		return
	}
	next := offeredSize{allocatable: o.Allocatable}
	if known {
		next.since = now
	}
	e.offeredSizes[o.Name] = next
}

// SetPolicy changes the policy.
func (e *Engine) SetPolicy(now time.Time, policy Policy) {
	if !reflect.DeepEqual(policy, e.policy) {
		e.policy = policy
		e.wakeAll(now, e.clusters)
	}
}

// Call is a provider call: Launch for all machines that wait for one in a place, or Terminate for one machine.
type Call struct {
	Launch   bool
	Requests []provider.Request
}

// Launch returns the call that launches a cluster's machines in a place. It leaves out machines that are not stored yet: a
// later Work has a call for them.
func (e *Engine) Launch(cluster, offering, domain string) Call {
	call, c := Call{Launch: true}, e.clusters[cluster]
	if c == nil || c.corrupt != nil {
		return call
	}
	// A machine without a group is a group by itself.
	wanted, unstored := map[string]bool{}, map[string]bool{}
	machines := c.at(place{offering, domain})
	for _, m := range machines {
		group := cmp.Or(m.Group, m.ID)
		wanted[group] = wanted[group] || m.inFlight() && m.acceptedAt.IsZero()
		unstored[group] = unstored[group] || c.calls[m.ID] || c.storing[m.ID]
	}
	for _, m := range machines {
		if group := cmp.Or(m.Group, m.ID); m.inFlight() && wanted[group] && !unstored[group] {
			call.Requests = append(call.Requests, m.Request)
		}
	}
	return call
}

// Terminate returns the call that terminates a machine. It has no request if the machine must not be terminated, or if its
// state is not stored yet.
func (e *Engine) Terminate(cluster, id string) (call Call) {
	c := e.clusters[cluster]
	if c == nil || c.corrupt != nil || c.machines[id] == nil || c.calls[id] || c.storing[id] {
		return call
	}
	if m := c.machines[id]; m.State == Terminating || m.State == Failed && !m.Released {
		call.Requests = []provider.Request{m.Request}
	}
	return call
}

// repeat adds a call to the cluster's next Work, after a pause.
func (e *Engine) repeat(now time.Time, call Call) {
	for _, r := range call.Requests {
		if c := e.clusters[r.Cluster]; c != nil && c.machines[r.ID] != nil {
			c.storeAfter = now.Add(storeRetry)
			e.call(c.machines[r.ID])
		}
	}
}

// Accepted records that the provider has accepted a call, or has refused it with err.
func (e *Engine) Accepted(now time.Time, call Call, err error) {
	noted := err == nil
	for _, r := range call.Requests {
		c := e.clusters[r.Cluster]
		if c == nil || c.machines[r.ID] == nil || call.Launch != c.machines[r.ID].inFlight() {
			continue // the state of the machine has changed
		}
		m := c.machines[r.ID]
		if !noted {
			noted = true
			e.note(c.id, m.ID, m.State, m.State, "the provider did not accept the call: "+err.Error())
		}
		e.accepted(now, c, m, err)
	}
}

func (e *Engine) accepted(now time.Time, c *cluster, m *machine, err error) {
	e.touched[c] = true
	if errors.Is(err, provider.ErrUnknownCluster) && m.inFlight() {
		// The machine does not exist, and a retry would not help. Launch nothing for the cluster for a while.
		c.blockedReason, c.blockedUntil = err.Error(), now.Add(e.policy.BackoffMax)
		e.removeDeleted(now, c, m, "not launched: "+err.Error())
		return
	}
	if err != nil {
		if message := "the provider does not answer: " + err.Error(); m.Message != message && m.inFlight() {
			m.Message = message
			c.feedDirty = true
		}
		return
	}
	if m.inFlight() && m.Message != "" {
		m.Message, c.feedDirty = "", true
	}
	if m.acceptedAt.IsZero() {
		m.acceptedAt = now
	}
}

// Work is what has to be done for one cluster, in this order: store, acknowledge, then the rest. A cluster gets its next
// Work after Done, so that a slow or failing one does not delay others.
type Work struct {
	Cluster string
	// Record and RollUp have to be stored, in this order; nil: unchanged.
	Record *Record
	RollUp *RollUp
	// Feed: the cluster's feed may have changed.
	Feed bool
	// Calls have to be made to the provider, and repeated until it accepts them. Report each result with Accepted.
	Calls []Call
}

// maxWork bounds the result of Ready, as the engine is locked meanwhile.
const maxWork = 256

// Ready returns the work that is due, and when to call it again for delayed work; zero: none is delayed.
func (e *Engine) Ready(now time.Time) (out []Work, next time.Time) {
	later := func(until time.Time) bool {
		if !now.Before(until) {
			return false
		}
		if next.IsZero() || until.Before(next) {
			next = until
		}
		return true
	}
	for _, c := range slices.SortedFunc(maps.Keys(e.touched), func(a, b *cluster) int { return strings.Compare(a.id, b.id) }) {
		if c.working || c.corrupt != nil || !c.rollUpDirty && !c.recordDirty && !c.feedDirty && len(c.calls) == 0 {
			delete(e.touched, c) // Done and Restore add it again
			continue
		}
		if len(out) == maxWork {
			return out, now
		}
		if later(c.storeAfter) {
			continue
		}
		w := Work{Cluster: c.id, Feed: c.feedDirty}
		c.storing, c.calls = c.calls, map[string]bool{}
		launches := map[place]int{} // indexes of w.Calls
		for _, id := range slices.Sorted(maps.Keys(c.storing)) {
			m := c.machines[id]
			if m == nil {
				continue
			}
			i, begun := launches[m.place()]
			if !begun || !m.inFlight() {
				i = len(w.Calls)
				w.Calls = append(w.Calls, Call{Launch: m.inFlight()})
			}
			if m.inFlight() {
				launches[m.place()] = i
			}
			w.Calls[i].Requests = append(w.Calls[i].Requests, m.Request)
		}
		if c.recordDirty {
			w.Record = c.record()
		}
		if c.rollUpDirty {
			w.RollUp = c.rollUp
		}
		c.rollUpDirty, c.recordDirty, c.feedDirty, c.working = false, false, false, true
		out = append(out, w)
	}
	return out, next
}

// Done completes a Work except for its calls. With err, it could not be stored and nothing else of it was done; all of it is
// repeated after a pause.
func (e *Engine) Done(now time.Time, w Work, err error) {
	c := e.clusters[w.Cluster]
	c.working, e.touched[c] = false, true
	if err != nil {
		maps.Copy(c.calls, c.storing)
	}
	c.storing = nil
	if err == nil {
		c.storeAfter = time.Time{}
		return
	}
	if c.storeAfter.IsZero() {
		e.note(c.id, "", "", "", "nothing is acknowledged or done for the cluster until its state can be stored: "+err.Error())
	}
	c.storeAfter = now.Add(storeRetry)
	c.recordDirty = c.recordDirty || w.Record != nil
	c.rollUpDirty = c.rollUpDirty || w.RollUp != nil
	c.feedDirty = c.feedDirty || w.Feed
}

// stored reports whether the whole state of a cluster is stored.
func (e *Engine) stored(id string) bool {
	c := e.clusters[id]
	return c == nil || !c.working && !c.recordDirty && !c.rollUpDirty
}

// refuses returns an error if calls of the cluster have to be rejected.
func (e *Engine) refuses(id string) error {
	switch c := e.clusters[id]; {
	case c == nil && len(e.clusters) >= maxClusters:
		return fmt.Errorf("cluster_id %q: %d other clusters are known, which is the limit", id, len(e.clusters))
	case c != nil && c.corrupt != nil:
		return fmt.Errorf("cluster %q is held, and nothing is launched or ended for it: %w", id, c.corrupt)
	}
	return nil
}

// Notes returns the notes since the last call.
func (e *Engine) Notes() []Note {
	notes := e.notes
	e.notes = nil
	return notes
}

// PassDue returns when the next pass is due; zero: not before another input.
func (e *Engine) PassDue() time.Time {
	due := earliest(e.passAt, e.publishStockAt)
	if len(e.timers) > 0 {
		due = earliest(due, e.timers[0].timedAt)
	}
	return due
}

// earliest returns the earlier time, and ignores zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// replanPeriod is the longest time between two plans for a cluster, as cheaper machines may have become free.
const replanPeriod = 10 * time.Minute

// deadline returns when a decision for the cluster may change without an input.
func (e *Engine) deadline(now time.Time, c *cluster) time.Time {
	next := now.Add(replanPeriod)
	at := func(t time.Time) {
		if t.After(now) {
			next = earliest(next, t)
		}
	}
	for _, b := range c.backoff {
		at(b.until)
		at(b.failedAt.Add(burstTime))
	}
	at(c.blockedUntil)
	_, changes := e.budget(now, c)
	at(changes)
	if e.preemptionEnabled() && e.short[c.id] != nil {
		at(now.Add(reclaimWindow)) // other clusters may give up more machines then
	}
	for _, b := range c.Setbacks {
		at(b.Until)
	}
	if c.needsStanding && c.correctedAt.Before(c.boundAt.Add(correctDelay)) {
		at(c.boundAt.Add(correctDelay))
		at(c.correctedAt.Add(correctDelay))
	}
	if c.rollUp != nil && !c.silent {
		at(c.seenAt.Add(e.policy.SilentAfter))
	}
	for _, l := range c.demand.past {
		at(l.end.Add(e.policy.CollapseHold))
	}
	for _, g := range c.Grants {
		at(g.At.Add(reclaimWindow))
	}
	if !c.wastefulSince.IsZero() {
		at(c.wastefulSince.Add(c.flapping.delay(e.policy.ConsolidationDelay)))
	}
	for _, ages := range c.surplus {
		for _, since := range ages {
			at(since.Add(c.flapping.delay(e.policy.ConsolidationDelay)))
		}
	}
	for _, m := range c.machines {
		if m.State == Active && !m.unreadySince.IsZero() {
			at(m.unreadySince.Add(e.policy.UnreadyAfter))
		}
		if m.State == Active && e.policy.ExpireAfter > 0 {
			at(m.RequestedAt.Add(e.policy.ExpireAfter))
		}
		if m.Interrupted {
			at(m.interruptedAt.Add(noticeTime))
		}
		at(m.deadline(e.policy))
		at(m.keptUntil)
		at(m.doNotMoveUntil)
		if e.short[c.id] != nil {
			at(m.RequestedAt.Add(launchWindow))
		}
	}
	return next
}

// deadline returns when the machine's state requires a decision without an input; zero: never.
func (m *machine) deadline(p Policy) time.Time {
	switch m.State {
	case Requested:
		return m.RequestedAt.Add(p.RegistrationDeadline)
	case Launched, Registered:
		return m.LaunchedAt.Add(p.RegistrationDeadline)
	case Active:
		return m.settlesAt(p.SettleTime)
	case Failed:
		return m.Since.Add(p.FailedRetention)
	}
	return time.Time{}
}

func (n Note) String() string {
	head := n.Cluster
	if n.Subject != "" {
		head += "/" + n.Subject
	}
	if n.From == n.To {
		return fmt.Sprintf("%s: %s", head, n.Why)
	}
	return fmt.Sprintf("%s: %s -> %s: %s", head, orNone(n.From), orNone(n.To), n.Why)
}

func orNone(s MachineState) MachineState {
	if s == "" {
		return "-"
	}
	return s
}
