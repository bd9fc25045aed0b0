// Package pass decides about the workloads of the admission check and of the ProvisioningRequest class, in one order, so that no capacity is
// promised twice. A pass takes a Snapshot and returns actions. It does no I/O and reads no clock: package admission does both.
//
// Package assess says what a workload can get, package phase what follows from that, and package ledger what is taken. Start reading at
// Decide, then at turn.examine.
//
// # A workload's way through the code
//
// A gang needs four nodes. The stock has one machine, and other jobs run on three nodes. Each step begins with the gang's phase.
//
//  1. New: Kueue has reserved quota (queue.go).
//  2. Waiting: one machine is too few, and no other flavor has more. Smaller jobs may still get it (assess/attempt.go, fallback.go).
//  3. Collecting: after five minutes, the gang keeps the machine, and each node that becomes free (collect/collect.go).
//  4. Launching: the jobs have ended. The gang writes four CapacityRequests, and one node is launched (provision.go).
//  5. Passed: the node is Ready, and Kueue admits the gang. Its pods take over the requests (status.go).
//
// After a restart, the pass reads its state from the CapacityRequests, and from the workload's conditions (stored.go) and annotations
// (packages promisemark, flavorfallback and workloads).
//
// # A pass keeps what it has read, and no decision
//
// Each pass gives every waiting workload its turn. A decision depends on the time, and on all that earlier workloads have taken. Nearly
// every event would make a kept decision invalid, and a stale one could promise capacity twice.
//
// Two things make a turn cheap. The pod sets of a workload are kept until the workload changes, or an object that was looked up for it
// (readings.go, inputs.go). And workloads of the same shape share an assessment, until one of them takes capacity or the pass ends
// (assess/shape.go). Workloads with a required spread, with anti-affinity to their own pods, or with stages share no assessment.
// A seeded test compares the writes with those of a pass that reuses nothing.
//
// So a pass is still linear in the waiting workloads, and the manager keeps the pod sets of each in memory.
package pass

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Decide runs one pass, and updates the memory for the next.
func Decide(s *Snapshot, m *Memory) Result {
	r := &round{Memory: m, cluster: newCluster(s, m), now: s.Now, spare: map[string]*booking.Booking{}, searches: map[string]int{}}
	r.result.Revoked = map[string]SetStatus{}

	// 1. Sort the workloads into those that wait, those that have passed, and those without quota.
	r.sortWorkloads()
	// 2. End the promises and the requests that are fulfilled.
	r.followPromises()
	r.handOverRequests()
	// 3. Take the capacity for the pods that admitted workloads lack. That is costly, so it happens only when something waits.
	world := sync.OnceValue(r.worldAfterAdmitted)
	// 4. Give each other workload its turn at what is left.
	r.giveTurns(world)
	// 5. Request nodes that replace lost ones, or that must not be reclaimed.
	r.replaceNodes()
	r.writeSpare()

	r.result.Taken = func() *ledger.Snapshot { return world().Taken }
	r.result.Waiting = r.queue.waitingByCheck()
	return r.result
}

// round is the state of one pass.
type round struct {
	*Memory
	now     time.Time
	cluster *cluster
	queue   *queue
	// booked is the room that the class has booked.
	booked []booking.Booked
	// spare are the spare requests that workloads want, by key; nil: an action deletes them already.
	spare map[string]*booking.Booking
	// searches counts the searches for victims, by ClusterQueue. hasVictims is true once one has found some.
	searches   map[string]int
	hasVictims bool
	result     Result
}

// do adds actions of which each depends on those before it.
func (r *round) do(actions ...Action) {
	if len(actions) > 0 {
		r.result.Chains = append(r.result.Chains, actions)
	}
}

func (r *round) againAt(t time.Time) { r.result.Next = timeutil.Earliest(r.result.Next, t) }

func (r *round) sortWorkloads() {
	r.queue = readQueue(r.cluster)
	r.readClass()
	r.admitted = r.readAdmitted()
	resting, ended := readResting(r.cluster)
	r.queue.resting = resting
	for _, wl := range ended {
		r.do(EndCourse{Workload: wl})
	}
}

// followPromises brings the ledger up to date with the workloads that have passed, and with the nodes that were launched for them.
func (r *round) followPromises() {
	r.Ledger.Follow(r.queue.promises())
	_, others := upcomingOf(r.cluster, r.queue.waiting)
	if assess.Observe(r.Ledger, r.cluster.hints, others) {
		r.shrunk = r.now
	}
	r.Ledger.DateUpcoming(r.now)
	for _, it := range r.queue.passed {
		if it.holds {
			r.againAt(it.until())
		}
	}
}

func (r *round) worldAfterAdmitted() assess.World {
	world := r.newWorld()
	r.holdBooked(world)
	r.holdAdmitted(world)
	return world
}

func (r *round) giveTurns(world func() assess.World) {
	waiters := waitersOf(r.cluster, r.queue.inOrder(), r.histories)
	r.histories = make(map[string]*history, len(waiters))
	if len(waiters) == 0 {
		return
	}
	f := newFallback(r.cluster, world(), r.newSchedule(), familiesOf(r.cluster, waiters, r.booked))
	var t turn // one for all, as it is large
	for _, it := range waiters {
		t = turn{waiter: it, round: r, fallback: f, world: f.world}
		switch it.role {
		case atCheck:
			t.serveCheck()
		case atClass:
			t.serveRequest()
		case withoutQuota:
			r.do(courseActions(it.item, f.rest(it.item), r.now)...)
		case standIn:
			collectAway(&f.scale, it.item, &it.course)
		}
		if resumes(&it.w, r.now) {
			contest(&it.w, f.world)
		}
	}
	r.againAt(f.next)
	r.againAt(f.world.Taken.Settled())
}

// Held returns the room that the check holds, for the reports to a dispatcher and for bookings that have lost a node.
func Held(s *Snapshot, m *Memory) []nodefit.Holding {
	c := newCluster(s, m)
	q := readQueue(c)
	held := q.holdings()
	for _, key := range slices.Sorted(maps.Keys(m.admitted)) {
		if a := m.admitted[key]; !a.holds && len(a.lacking) > 0 {
			held = append(held, nodefit.Holding{PodSets: a.lacking})
		}
	}
	for _, it := range waitersOf(c, q.waiting, m.histories) {
		if it.underWay() || it.history.phase.KeepsNodes() {
			held = append(held, nodefit.Holding{PodSets: it.podSets()})
		}
	}
	resting, _ := readResting(c)
	return append(held, heldInTransit(c, resting, s.Now)...)
}
