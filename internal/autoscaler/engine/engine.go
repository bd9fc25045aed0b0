package engine

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/catalogue"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/plan"
)

// MaxClusters is the maximum number of clusters. Without TLS, callers are not authenticated, and could otherwise add any number of cluster
// IDs.
const MaxClusters = 100_000

// Engine is the state machine of the autoscaler. It is not safe for concurrent use. The caller repeats three steps:
//
//  1. Pass the inputs to Accept, Report, Event, Survey, SetOfferings and SetPolicy. Each of them takes the current time.
//  2. At the time that PassDue returns, call Pass. To make the plans concurrently, call Begin, the planner and Finish instead.
//  3. Carry out the Work that Ready returns, and call Done.
//
// A crash is harmless as long as the caller first stores the records in a Work, and only then carries out the rest of that Work.
type Engine struct {
	// Planner makes the plans. It never changes, so a caller may use it while the engine gets other inputs.
	Planner Planner

	// shared is the state that all clusters use.
	shared *scope.Shared
	outbox
	*preemption
	arbiter *stockArbiter
	// searchSteps limits how often large clusters search for savings. Such a search is split into steps, one for each plan.
	searchSteps *scaledown.Schedule
	// outlines caches how each stock's offerings are described in a feed, so that all clusters that use the stock can share the result.
	outlines map[*inventory.Stock]*catalogue.CommonOutlines
	clusters map[string]*cluster
	// fileErrors has the reason why a changed file is ignored.
	fileErrors map[File]error
}

// Planner makes a plan for each cluster. It is plan.Fleet, except in tests. It must not change the offerings.
type Planner func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan

// New returns an engine without any state. newID has to return unique strings of ten lower-case letters and digits.
func New(policy scope.Policy, planner Planner, newID func() string) *Engine {
	shared := scope.NewShared(policy, newID)
	clusters := map[string]*cluster{}
	peerClusters := map[string]*peerCluster{}
	idle := &idleStock{ownClusters: clusters, peerClusters: peerClusters, holders: map[string][]plan.Occupied{}}
	return &Engine{
		Planner:     planner,
		shared:      shared,
		outbox:      outbox{touched: shared.Touched, clusters: clusters},
		preemption:  &preemption{fleet: shared, ownClusters: clusters, idle: idle, peerClusters: peerClusters},
		arbiter:     &stockArbiter{fleet: shared, ownClusters: clusters, peerClusters: peerClusters},
		searchSteps: &scaledown.Schedule{},
		outlines:    map[*inventory.Stock]*catalogue.CommonOutlines{shared.Stock: {}},
		clusters:    clusters,
		fileErrors:  map[File]error{},
	}
}

// cluster returns the cluster with this ID, and adds it if it is new.
func (e *Engine) cluster(id string, now time.Time) *cluster {
	c := e.clusters[id]
	if c == nil {
		c = e.newCluster(id, now)
		e.clusters[id] = c
		c.SchedulePublish()
		e.takeOverFromPeer(c)
		c.machines.Handover.ListFirst(now, c.Scope)
	}
	return c
}

// newCluster returns a cluster without any state. It does not add the cluster to the engine.
func (e *Engine) newCluster(id string, now time.Time) *cluster {
	return newCluster(now, scope.New(e.shared, id), e.searchSteps, e.arbiter.othersWaitFor, e.idle)
}

// sharesStock reports whether another cluster may use the same stock as the given cluster. Clusters of other replicas count too.
func (e *Engine) sharesStock(id string) bool {
	otherOwnClusters := len(e.clusters)
	if e.clusters[id] != nil {
		otherOwnClusters--
	}
	return otherOwnClusters > 0 || len(e.peerClusters) > 0
}

// Accept updates the demand of a cluster. It returns an error if it ignores the roll-up. That happens if a later roll-up of the same session has
// already arrived, or if the engine is serving another session of the cluster. In the second case the error is rollups.ErrOtherSender, and
// the caller has to return it to the manager that sent the roll-up.
func (e *Engine) Accept(now time.Time, r *rollups.RollUp) error {
	return e.cluster(r.Cluster, now).accept(now, r)
}

// Seen records that a cluster has repeated its last roll-up without changes. This is a heartbeat: it keeps the cluster from being treated as
// silent.
func (e *Engine) Seen(at time.Time, clusterID string, sequence uint64) {
	if c := e.clusters[clusterID]; c != nil && c.demand.Known {
		c.demand.Heard(at, c.demand.Last)
		c.demand.Last.Sequence = max(c.demand.Last.Sequence, sequence)
	}
}

// Report processes what a cluster has observed about its machines, for example that a Node is Ready or drained. Reports may be repeated or
// late. An observation is ignored if it says nothing new, or if its machine does not belong to the cluster.
func (e *Engine) Report(now time.Time, clusterID string, observations []rollups.Observation) {
	c := e.clusters[clusterID]
	if c == nil {
		return
	}
	for _, o := range observations {
		if o.State != rollups.ObservedGone {
			c.machines.NodeSeen(now, o.ID)
		}
		if m := c.machines.ByID[o.ID]; m != nil {
			c.observe(now, m, o)
		}
	}
	c.machines.Corrections.Update(now, c.machines.Sorted())
}

// Event processes a provider's event, which may be late, repeated or out of order. An event is ignored if its machine does not belong to
// the cluster that the event names.
func (e *Engine) Event(now time.Time, event provider.Event) {
	c := e.clusters[event.Cluster]
	if c == nil {
		return
	}
	if event.Type == provider.InventoryChanged {
		c.machines.Handover.ListFirst(now, c.Scope)
		return
	}
	m := c.machines.ByID[event.ID]
	if m == nil {
		return
	}
	terminationFinished := event.Type == provider.Terminated && m.State == machine.Terminating
	wasLaunched := !m.LaunchedAt.IsZero()
	if terminationFinished && wasLaunched {
		e.endBackoffs(c.Stock.Source(m.Pool()))
	}
	c.machines.Event(now, m, event)
}

// endBackoffs ends the launch back-offs of all clusters for a cloud capacity reservation. It is called when a terminated machine has returned
// its capacity to source, and does nothing if source is not such a reservation.
//
// Without this, the freed capacity would go to the cluster whose back-off ends first, not to the cluster with the highest priority.
func (e *Engine) endBackoffs(source inventory.Pool) {
	for id, stock := range e.shared.OwnStock {
		c := e.clusters[id]
		if c == nil {
			continue
		}
		for _, pool := range stock.PoolsOf(source) {
			c.machines.Backoffs.End(pool)
		}
	}
}

// Policy returns the current policy.
func (e *Engine) Policy() scope.Policy { return e.shared.Policy }

// SetPolicy replaces the policy. If it has changed, all clusters are planned again.
func (e *Engine) SetPolicy(now time.Time, policy scope.Policy) {
	policy.DryRun = policy.DryRun || e.shared.NoProvider
	if !reflect.DeepEqual(policy, e.shared.Policy) {
		if !reflect.DeepEqual(policy.Limits, e.shared.Policy.Limits) {
			for _, c := range e.clusters {
				c.SchedulePublish()
			}
		}
		e.shared.Policy = policy
		e.wakeAll(now)
	}
}

// RunWithoutProvider makes the dry run permanent, and stops all provider calls and machine lists. Call it before any input.
func (e *Engine) RunWithoutProvider() {
	e.shared.NoProvider = true
	e.shared.Policy.DryRun = true
}

// HasProvider returns false after RunWithoutProvider.
func (e *Engine) HasProvider() bool { return !e.shared.NoProvider }

func (e *Engine) wakeAll(now time.Time) {
	for _, id := range slices.Sorted(maps.Keys(e.clusters)) {
		e.clusters[id].Wake(now)
	}
}

// Notes returns the log entries that the engine has written since the last call.
func (e *Engine) Notes() []scope.Note {
	notes := e.shared.Notes
	e.shared.Notes = nil
	return notes
}

// Clusters returns the sorted IDs of all clusters.
func (e *Engine) Clusters() []string { return slices.Sorted(maps.Keys(e.clusters)) }

// Knows reports whether the engine has the cluster.
func (e *Engine) Knows(id string) bool { return e.clusters[id] != nil }

// The errors of Refuses wrap one of these. Only these texts may be sent to a cluster: the cause may quote the store, or name another cluster.
var (
	ErrHeld            = errors.New("the cluster is held, and nothing is launched or ended for it")
	ErrTooManyClusters = fmt.Errorf("%d other clusters are known, which is the limit", MaxClusters)
)

// Refuses returns an error if the server has to reject the calls of a cluster. That is the case if the cluster is halted, or if it is new and
// there are already MaxClusters clusters.
func (e *Engine) Refuses(id string) error {
	c := e.clusters[id]
	if c == nil && len(e.clusters) >= MaxClusters {
		return fmt.Errorf("cluster_id %q: %w", id, ErrTooManyClusters)
	}
	if c != nil && c.halted != nil {
		return fmt.Errorf("cluster %q: %w: %w", id, ErrHeld, c.halted)
	}
	return nil
}

// Span returns the trace context of a cluster's last roll-up, for use as the parent of a new span. The cluster has to exist.
func (e *Engine) Span(id string) trace.SpanContext { return e.clusters[id].demand.Span() }
