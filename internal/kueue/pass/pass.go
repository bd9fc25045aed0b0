// Package pass decides about the workloads of the admission check and of the ProvisioningRequest class, in one order, so that no capacity is
// reserved twice. A pass takes a Snapshot and returns actions. It does no I/O and reads no clock: package admission does both.
//
// Package assess says what a workload can get, package phase what follows from that, and package ledger what is taken. Start reading at Decide,
// then at entry.findEvents.
//
// # A workload's way through the code
//
// A gang needs four nodes. The stock has one machine, and other jobs run on three nodes. Each step begins with the gang's phase.
//
//  1. New: Kueue has reserved quota (queue.go).
//  2. Waiting: one machine is too few, and no other flavor has more. Smaller jobs may still get it (assess/placer.go, fallback.go).
//  3. Collecting: after five minutes, the gang keeps the machine, and each node that becomes free (collect/collect.go).
//  4. Launching: the jobs have ended. The gang writes four CapacityRequests, and one node is launched (provision.go).
//  5. Passed: the node is Ready, and Kueue admits the gang. Its pods take over the requests (status.go).
//
// After a restart, the pass reads its state from the CapacityRequests, and from the workload's conditions (stored.go) and annotations
// (packages reservationmark, flavorfallback and workloads).
//
// # A pass keeps what it has read, and no decision
//
// Each pass decides about every waiting workload. A decision depends on the time, and on all that earlier workloads have taken. Nearly every
// event would make a kept decision invalid, and a stale one could reserve capacity twice.
//
// Two things make a decision cheap. The pod sets of a workload are kept until the workload changes, or an object that was looked up for it
// (workload_cache.go, inputs.go). And workloads of the same shape share an assessment, until one of them takes capacity or the pass ends
// (assess/shape.go). Workloads with a required spread, with anti-affinity to their own pods, or with stages share no assessment. A seeded test
// compares the writes with the writes of a pass that reuses nothing.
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
	p := &pass{Memory: m, cluster: newCluster(s, m), now: s.Now, spare: map[string]*booking.Booking{}, searches: map[string]int{}}
	p.result.Revoked = map[string]SetStatus{}

	// 1. Sort the workloads into those that wait, those that have passed, and those without quota.
	p.classifyWorkloads()
	// 2. End the reservations and the requests that are fulfilled.
	p.syncReservations()
	p.handOverRequests()
	// 3. Assume the capacity for the pods that admitted workloads lack. That is costly, so it happens only when something waits.
	world := sync.OnceValue(p.worldAfterAdmitted)
	// 4. Decide about each other workload in order, with the capacity that is left.
	p.processEntries(world)
	// 5. Request nodes that replace lost ones, or that must not be reclaimed.
	p.replaceNodes()
	p.writeSpare()

	p.result.Taken = func() *ledger.Snapshot { return world().Taken }
	p.result.Waiting = p.queue.waitingByCheck()
	return p.result
}

// pass is the state of one call of Decide.
type pass struct {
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

// addChain adds actions of which each depends on those before it.
func (p *pass) addChain(actions ...Action) {
	if len(actions) > 0 {
		p.result.Chains = append(p.result.Chains, actions)
	}
}

func (p *pass) requeueAt(t time.Time) { p.result.Next = timeutil.Earliest(p.result.Next, t) }

func (p *pass) classifyWorkloads() {
	p.queue = readQueue(p.cluster)
	p.readClass()
	p.admitted = p.readAdmitted()
	withoutQuota, ended := readWithoutQuota(p.cluster)
	p.queue.withoutQuota = withoutQuota
	for _, wl := range ended {
		p.addChain(ClearFallbackState{Workload: wl})
	}
}

// syncReservations brings the ledger up to date with the workloads that have passed, and with the nodes that were launched for them.
func (p *pass) syncReservations() {
	p.Ledger.Sync(p.queue.reservations())
	_, others := upcomingOf(p.cluster, p.queue.waiting)
	if assess.Observe(p.Ledger, p.cluster.offerings, others) {
		p.offeringDeletedAt = p.now
	}
	p.Ledger.RecordUpcoming(p.now)
	for _, it := range p.queue.passed {
		if it.hasReservation {
			p.requeueAt(it.reservationExpiry())
		}
	}
}

func (p *pass) worldAfterAdmitted() assess.World {
	world := p.newWorld()
	p.assumeBooked(world)
	p.assumeAdmitted(world)
	return world
}

func (p *pass) processEntries(world func() assess.World) {
	waiters := waitersOf(p.cluster, p.queue.inOrder(), p.histories)
	p.histories = make(map[string]*history, len(waiters))
	if len(waiters) == 0 {
		return
	}
	f := newFallback(p.cluster, world(), p.newSchedule(), variantGroupsOf(p.cluster, waiters, p.booked))
	var e entry // one for all, as it is large
	for _, it := range waiters {
		e = entry{waiter: it, pass: p, fallback: f, world: f.world}
		switch it.role {
		case roleCheck:
			e.processCheck()
		case roleClass:
			e.processRequest()
		case roleWithoutQuota:
			p.addChain(fallbackActions(it.item, f.decideWithoutQuota(it.item), p.now)...)
		case rolePlaceholder:
			collectInOtherFlavors(&f.flavorAssessor, it.item, &it.fallbackState)
		}
		if resumes(&it.w, p.now) {
			markContended(&it.w, f.world)
		}
	}
	p.requeueAt(f.next)
	p.requeueAt(f.world.Taken.NextSettleTime())
}

// ReservedRoom returns the room that the check has reserved. It is for the reports to a dispatcher, and for bookings that have lost a node.
func ReservedRoom(s *Snapshot, m *Memory) []nodefit.ReservedRoom {
	c := newCluster(s, m)
	q := readQueue(c)
	reserved := q.reservedRoom()
	for _, key := range slices.Sorted(maps.Keys(m.admitted)) {
		if a := m.admitted[key]; !a.hasReservation && len(a.lacking) > 0 {
			reserved = append(reserved, nodefit.ReservedRoom{PodSets: a.lacking})
		}
	}
	for _, it := range waitersOf(c, q.waiting, m.histories) {
		if it.hasActiveLaunch() || it.history.phase.KeepsNodes() {
			reserved = append(reserved, nodefit.ReservedRoom{PodSets: it.podSets()})
		}
	}
	withoutQuota, _ := readWithoutQuota(c)
	return append(reserved, reservedInTransit(c, withoutQuota, s.Now)...)
}
