package karpenter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// takeover takes NodePools over and gives them back, and keeps the inventory up to date. Its progress is in the cluster's objects,
// so it continues after a restart. Only the history of refused launches is lost.
type takeover struct {
	kind    *pooled
	watches *watches
	// types are for the NodePools that Drover is to take over, and keptTypes for the others.
	types, keptTypes *instanceTypes
	overlays         *overlays
	members          *members
	notices          *notices
	changed          func()
	pools            map[string]*poolState
}

// poolState is what a pass has found out about a NodePool.
type poolState struct {
	poolView
	wanted bool
	// types are those of its node class, and offerings the last ones that the NodePool has allowed.
	types     *classTypes
	offerings []provider.Offering
	// unmet is why it allows none now.
	unmet   string
	support support
	dryRun  dryRun
	// kept is why it is wanted and not taken over; empty while that is only a matter of seconds.
	kept     string
	fallback nodepoollease.Pool
	// action is what fallback has decided in this pass.
	action nodepoollease.Action
	// handoverSince is since when Karpenter is blocked and Drover does not launch yet.
	handoverSince time.Time
	// failure is the error of this pass's writes to it, or else to any NodeClaim or Node.
	failure error
	// limitLostAt is when Drover's limit was last removed by others.
	limitLostAt time.Time
	supply      supply
	drift       drift
	// fleetStocks is the result of reservations.count; nil in a single cluster.
	fleetStocks map[string]int32
	// startingAt is when one of its NodeClaims was last seen starting.
	startingAt time.Time
	// repairsForbiddenAt is when its budgets last kept Karpenter from repairing any node.
	repairsForbiddenAt time.Time
}

func (t *takeover) pass(ctx context.Context) error {
	now := t.kind.clock.Now()
	var overlays byName
	if !t.types.prices.noOverlays.Load() {
		overlays = t.overlays.list(ctx, now)
	}
	allPools, allClaims, allNodes, err := t.watches.poolsAndMembers(ctx)
	if err != nil {
		return err
	}
	t.kind.nodes.Store(&allNodes)
	t.kind.status.Set(slices.Collect(maps.Values(allPools)))
	var fleetStocks map[string]int32
	if t.kind.fleet != nil {
		fleetStocks = t.kind.fleet.count(now, t.kind.config.Cluster, allClaims)
	}
	counts := countClaims(allClaims, now)
	next := map[string]*poolState{}
	for name, object := range allPools {
		next[name], err = t.read(ctx, object, counts[name], overlays)
		if err != nil {
			return err
		}
		next[name].fleetStocks = fleetStocks
	}
	t.checkLaunches(ctx, next)
	t.kind.heartbeat.beat(ctx, t.kind.clock.Now())
	t.decide(next, counts, allNodes)
	t.publish(next) // first, so that the autoscaler has a NodePool's budgets before its machines
	err = t.write(ctx, allClaims, allNodes)
	return errors.Join(err, t.kind.heartbeat.failure, t.notices.post(ctx, t.report(now)))
}

// read returns the state of a NodePool with its current offerings. It fails only if something is not listed yet.
func (t *takeover) read(ctx context.Context, object *unstructured.Unstructured, count census, overlays byName) (*poolState, error) {
	s := &poolState{}
	if last := t.pools[object.GetName()]; last != nil && last.object.GetUID() == object.GetUID() {
		*s = *last
	}
	choice := label(object, fleetv1alpha1.LabelManaged)
	s.object = object
	s.wanted = choice == "true" || (choice != "false" && slices.Contains(t.kind.config.NodePools.Names, object.GetName()))
	parsed, err := nodepool.Parse(object)
	if err != nil { // Karpenter keeps it, or gets it back
		return &poolState{poolView: poolView{object: object}, wanted: s.wanted, kept: err.Error()}, nil
	}
	if s.wanted && nodepoollease.Taken(object) && parsed.Class.Group == groupAWS && t.types.prices.expected() {
		return nil, fmt.Errorf("prices: %w", errNotListed) // without offerings, the NodePool would be given back
	}
	source := t.keptTypes
	if s.wanted {
		source = t.types
	}
	types, err := source.of(ctx, parsed.Class)
	if err != nil {
		return nil, err
	}
	changed := types != s.types || !reflect.DeepEqual(parsed, s.parsed)
	if changed {
		s.setOfferings(parsed, types)
	}
	if changed || !maps.Equal(overlays, s.support.overlays) {
		s.checkOfferings(overlays)
	}
	s.checkPlacement(count.strategy)
	return s, nil
}

func (s *poolState) setOfferings(parsed *nodepool.Pool, types *classTypes) {
	s.parsed = parsed
	s.types = types
	s.unmet = ""
	if offerings := parsed.CompactOfferings(types.offerings); len(offerings) > 0 {
		s.offerings = offerings
	} else {
		s.unmet = parsed.Unmet(types.offerings) // the last ones stay without stock, as they carry the budgets
	}
}

// checkLaunches records how the last launches have ended, and makes the dry runs that are due.
func (t *takeover) checkLaunches(ctx context.Context, pools map[string]*poolState) {
	now := t.kind.clock.Now()
	outcomes := t.kind.outcomes.take()
	var dryRuns sync.WaitGroup
	for name, s := range pools {
		if outcomes[name].accepted {
			s.fallback.Accepted()
		}
		if outcomes[name].refusal != "" { // the reason becomes an event in the namespace default, so it does not quote Karpenter
			s.fallback.Refused(now, t.kind.heartbeat.after, providerevent.Withheld)
			s.dryRun.dueAt = now
		}
		dryRuns.Go(func() { t.kind.tryClaim(ctx, s, now) })
	}
	dryRuns.Wait()
}

// decide sets who launches the nodes of each NodePool.
func (t *takeover) decide(pools map[string]*poolState, counts map[string]census, allNodes byName) {
	now := t.kind.clock.Now()
	var repairs map[string]string
	if t.types.prices.nodeRepair.Load() {
		repairs = overdueRepairs(allNodes, followRepairBudgets(pools, now), now)
	}
	for name, s := range pools {
		if s.parsed == nil {
			continue
		}
		facts := t.kind.heartbeat.facts(now)
		facts.Urgent = cmp.Or(facts.Urgent, repairs[name])
		veto := s.support.reason()
		if t.kind.heartbeat.givenBack(now) {
			veto = "Drover is being uninstalled. If it is not, wait ten minutes, or restart drover-manager and drover-autoscaler"
		}
		s.update(now, counts[name], facts, veto)
	}
}

// write makes the changes that are due to NodePools, NodeClaims and Nodes.
func (t *takeover) write(ctx context.Context, allClaims, allNodes byName) (err error) {
	moves := map[string]move{}
	t.kind.heartbeat.stuck = false
	for _, name := range slices.Sorted(maps.Keys(t.pools)) {
		s := t.pools[name]
		var change func(*unstructured.Unstructured) error
		switch {
		case !s.taken && nodepoollease.Taken(s.object):
			change = unblock
		case s.action == nodepoollease.Block:
			change = func(o *unstructured.Unstructured) error { return block(o, t.kind.clock.Now()) }
		case s.action == nodepoollease.Lift:
			change = lift
		}
		s.failure = nil
		if change != nil {
			s.failure = patch(ctx, t.kind.client, nodePools, s.object, change)
			err = errors.Join(err, s.failure)
		}
		if s.failure != nil && nodepoollease.Blocked(s.object) {
			t.kind.heartbeat.stuck = true
		}
		switch {
		case !s.taken:
			moves[name] = toKarpenter
		case nodepoollease.Blocked(s.object):
			moves[name] = toDrover
		case nodepoollease.Taken(s.object):
			moves[name] = toDroverOnceStarted
		}
	}
	_, membersErr := t.members.step(ctx, moves, allClaims, allNodes)
	for _, s := range t.pools {
		s.failure = cmp.Or(s.failure, membersErr)
	}
	return errors.Join(err, membersErr)
}

// publish stores the states, and a new inventory if it would differ.
func (t *takeover) publish(next map[string]*poolState) {
	same := t.kind.current.Load() != nil && maps.EqualFunc(t.pools, next, func(a, b *poolState) bool {
		return a.parsed == b.parsed && a.taken == b.taken && reflect.DeepEqual(a.supply, b.supply)
	})
	t.pools = next
	views := map[string]poolView{}
	for name, s := range next {
		views[name] = s.poolView
	}
	if !same {
		t.kind.current.Store(inventoryOf(next))
		defer t.changed()
	}
	t.kind.pools.Store(&views)
}

// handedOver reports whether Karpenter has had the time to notice that a NodePool is blocked.
func handedOver(pool *unstructured.Unstructured, now time.Time) bool {
	since, _ := time.Parse(time.RFC3339, annotation(pool, fleetv1alpha1.AnnotationTakenOver)) // without one, it was long ago
	return now.Sub(since) >= handover
}
