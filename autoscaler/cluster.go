package autoscaler

import (
	"maps"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/capacity/plan"
)

// cluster is the engine's state of a cluster.
type cluster struct {
	id string

	// rollUp is the last roll-up; nil if there was none.
	rollUp *RollUp
	// plannedRollUp is the roll-up of the machines' plans, if the needs have changed since.
	plannedRollUp *RollUp
	// trace is that of the last roll-up, and spans is how many spans were added to it.
	trace trace.SpanContext
	spans int
	// reported: there was a roll-up since the process started. Before that nothing is reclaimed.
	reported bool
	seenAt   time.Time
	silent   bool
	demand   demandHistory
	// boundAt is when the number of pods with a node last increased, and correctedAt when a plan was last adjusted to where pods run.
	boundAt, correctedAt time.Time

	machines map[string]*machine
	// calls are the machines with a provider call in the next Work, and storing those of the Work in progress.
	calls, storing map[string]bool
	Reclaims       []*reclaim
	Grants         []grant
	surplus        map[place]surplusAges
	backoff        map[place]*launchBackoff
	flapping       flapping
	// claims are the machines that other clusters give up for this one. preempted describes what it has given up itself.
	claims []claimed
	// elsewhere are the machines that it claims from clusters of other replicas.
	elsewhere []plan.Occupied
	preempted string
	// Setbacks are limits for launches, because pods stayed pending in spite of new nodes.
	Setbacks []setback
	// planned is the number of its machines when the plan in progress was started, plus one; 0: no plan is in progress.
	planned int
	// due: it is in Engine.due. again: there was an input since the plan in progress was started.
	due, again bool
	// timedAt is when a decision may change without an input. timer is the cluster's index in Engine.timers, plus one.
	timedAt time.Time
	timer   int
	// shortSince is when it became short of machines.
	shortSince time.Time
	// needsStanding: the planner needs to know which pods run on which machines.
	needsStanding bool
	// replaceAfter is the end of a pause in which no machines are replaced for their age or template, as there was no other
	// place for their pods.
	replaceAfter time.Time
	// listIncomplete: most machines were missing in the provider's last list.
	listIncomplete bool
	// wastefulSince is since when moving pods would save enough; zero: it would not.
	wastefulSince time.Time

	// blockedReason is why nothing is launched for the cluster until blockedUntil.
	blockedReason string
	blockedUntil  time.Time

	// held is why the last pass reclaimed nothing; empty if it was allowed.
	held     string
	verdicts []plan.Verdict

	// former are the sessions before that of rollUp, the latest last. Their roll-ups are ignored.
	former []string

	// corrupt is why nothing is planned, launched, terminated or stored for the cluster: its stored state cannot be read, or
	// another replica gets the cluster.
	corrupt error

	// The content of the next Work.
	rollUpDirty, recordDirty, feedDirty bool
	// working: a Work is in progress.
	working bool
	// storeAfter delays the next Work after a failure.
	storeAfter time.Time

	// order and places are indexes of machines. They are rebuilt when a machine is added or removed.
	order  []*machine
	places map[place][]*machine
}

func newCluster(id string) *cluster {
	return &cluster{id: id, machines: map[string]*machine{}, calls: map[string]bool{}, surplus: map[place]surplusAges{},
		backoff: map[place]*launchBackoff{}}
}

func (c *cluster) add(m *machine) {
	c.machines[m.ID] = m
	c.order, c.places = nil, nil
}

func (c *cluster) remove(m *machine) {
	delete(c.machines, m.ID)
	c.order, c.places = nil, nil
}

// sorted returns the machines sorted by ID. The slice is not modified later.
func (c *cluster) sorted() []*machine {
	if c.order == nil {
		c.order = slices.SortedFunc(maps.Values(c.machines), func(a, b *machine) int { return strings.Compare(a.ID, b.ID) })
		c.places = map[place][]*machine{}
		for _, m := range c.order {
			c.places[m.place()] = append(c.places[m.place()], m)
		}
	}
	return c.order
}

// at returns the machines of a place, sorted by ID.
func (c *cluster) at(p place) []*machine {
	c.sorted()
	return c.places[p]
}

// maxSpans bounds the spans of plans and launches in the trace of a roll-up.
const maxSpans = 100

// span returns the parent for another span. It is invalid if there is no trace, or if the trace has maxSpans.
func (c *cluster) span() trace.SpanContext {
	if c.spans++; c.spans > maxSpans {
		return trace.SpanContext{}
	}
	return c.trace
}
