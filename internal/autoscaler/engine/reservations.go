package engine

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// These errors mean that a reservation is valid, but cannot be made now.
var (
	ErrNoStock             = errors.New("the stock is too small")
	ErrUnknownCluster      = errors.New("the cluster has never sent a demand report")
	ErrTooManyReservations = errors.New("the cluster has too many reservations")
)

// maxReservations is the maximum number of reservations in a cluster. It limits the size of the cluster's record.
const maxReservations = 10_000

// reservations tracks the stock that MultiKueue dispatchers have reserved for a cluster. No other cluster can launch these machines.
type reservations struct {
	*scope.Scope
	// all lists the reservations, oldest first.
	all []*reservation
	// held maps a pool to the total number of machines that the reservations hold there.
	held map[inventory.Pool]int32
	// announced maps each undecided reservation request to the additional machines that it would reserve. Other replicas already subtract these
	// machines from their stock, but this replica does not. See Dispatch.Announce.
	announced map[*rollups.Reservation]map[inventory.Pool]int32
}

// reservation holds stock until it expires or is released. It is not deleted when all its machines are launched, because its dispatcher needs
// to see that they were launched.
type reservation struct {
	rollups.ReservationKey
	// machines counts the reserved machines that are not launched yet.
	machines map[inventory.Pool]int32
	// surplusToKeep counts the existing empty machines that must not be removed, because the workload is going to run on them.
	surplusToKeep map[inventory.Pool]int32
	// until is when the reservation expires.
	until time.Time
	ended bool
}

// Ended reports whether the reservation has expired or was released.
func (r *reservation) Ended() bool { return r.ended }

func (r *reservations) find(key rollups.ReservationKey) *reservation {
	if i := slices.IndexFunc(r.all, func(res *reservation) bool { return res.ReservationKey == key }); i >= 0 {
		return r.all[i]
	}
	return nil
}

// additionalMachines returns how many more machines a request has to take from the stock of each pool. If the request updates an existing
// reservation, the machines that are already reserved are not counted again. The function returns an error if there is not enough free stock,
// or if the cluster has too many reservations.
func (r *reservations) additionalMachines(request *rollups.Reservation) (map[inventory.Pool]int32, error) {
	var alreadyHeld map[inventory.Pool]int32
	if existing := r.find(request.Key); existing != nil {
		alreadyHeld = existing.machines
	} else if len(r.all) >= maxReservations {
		return nil, fmt.Errorf("%w: %d is the limit", ErrTooManyReservations, maxReservations)
	}
	additional := map[inventory.Pool]int32{}
	for _, pool := range inventory.SortedPools(request.Machines) {
		missing := request.Machines[pool] - alreadyHeld[pool]
		if missing <= 0 {
			continue
		}
		if r.Offering(pool.Offering) == nil {
			return nil, fmt.Errorf("%w: cluster %q has no offering %q", ErrNoStock, r.ID, pool.Offering)
		}
		// Several pools may share one source of stock, so subtract what this request has already taken from the source.
		alreadyTaken := r.Stock.BySource(additional)[r.Stock.Source(pool)]
		free := r.Stock.Free(pool) - alreadyTaken
		if missing > free {
			return nil, fmt.Errorf("%w: %d more machines of %s in %s are wanted, and %d are free", ErrNoStock, missing, pool.Offering, pool.Domain, free)
		}
		additional[pool] = missing
	}
	return additional, nil
}

// reserve adds a reservation, or updates the existing reservation with the same key. An updated reservation keeps its position in r.all. On
// error, nothing is changed.
func (r *reservations) reserve(now time.Time, request *rollups.Reservation) error {
	if _, err := r.additionalMachines(request); err != nil {
		return err
	}
	res := r.find(request.Key)
	if res == nil {
		res = &reservation{ReservationKey: request.Key}
		r.all = append(r.all, res)
	}
	res.until = now.Add(request.TTL)
	res.surplusToKeep = request.Keep
	r.setMachines(now, res, request.Machines)
	r.ScheduleSave()
	r.Wake(now) // the next plan calls reservations.expire, which sets the timer for this reservation
	return nil
}

// setMachines changes the machines that a reservation holds, and schedules feeds so that the clusters learn the new stock. If the reservation
// shrinks, it also schedules a plan for the clusters that lack machines.
func (r *reservations) setMachines(now time.Time, res *reservation, machines map[inventory.Pool]int32) {
	if maps.Equal(res.machines, machines) {
		return
	}
	for pool, n := range res.machines {
		r.hold(pool, -n)
		if n > machines[pool] {
			r.PlanQueue.StockFreed(now.Add(r.Policy.PassDebounce))
		}
	}
	for pool, n := range machines {
		r.hold(pool, n)
	}
	res.machines = maps.Clone(machines)
	r.Stock.PublishAt = now
	r.SchedulePublish()
}

// hold changes the number of reserved machines in a pool by delta, both for the cluster and in the stock.
func (r *reservations) hold(pool inventory.Pool, delta int32) {
	inventory.AddTo(r.held, pool, delta)
	r.Stock.Hold(pool, delta)
}

// endMatching removes the reservations that match, and returns their machines to the stock. It reports whether it has removed any.
func (r *reservations) endMatching(now time.Time, matches func(*reservation) bool) (ended bool) {
	r.all = slices.DeleteFunc(r.all, func(res *reservation) bool {
		if !matches(res) {
			return false
		}
		r.setMachines(now, res, nil)
		res.ended = true
		ended = true
		return true
	})
	return ended
}

// clear removes all reservations from memory. It does not schedule a save, so they stay in the store.
func (r *reservations) clear(now time.Time) {
	r.endMatching(now, func(*reservation) bool { return true })
}

// expire removes the reservations that have expired, and schedules a plan for the time at which the next one expires.
func (r *reservations) expire(now time.Time) {
	hasExpired := func(res *reservation) bool {
		stillValid := r.RequeueIfBefore(now, res.until)
		return !stillValid
	}
	if r.endMatching(now, hasExpired) {
		r.ScheduleSave()
	}
}

// consume subtracts newly launched machines from the reservations, oldest reservation first.
//
// A first round matches each machine with reservations for its own pool. A second round matches the remaining machines with reservations for
// the same offering in any domain, because the plan and the dispatcher may choose different domains.
func (r *reservations) consume(now time.Time, launched map[inventory.Pool][]*machine.Machine) {
	if len(r.held) == 0 {
		return
	}
	for _, allowOtherDomain := range []bool{false, true} {
		for _, pool := range inventory.SortedPools(launched) {
			for _, res := range r.all {
				launched[pool] = r.consumeFrom(now, res, pool, launched[pool], allowOtherDomain)
			}
		}
	}
}

// consumeFrom counts a pool's newly launched machines against one reservation, and sets their Machine.Reservation. It returns the machines that
// the reservation does not cover.
func (r *reservations) consumeFrom(
	now time.Time, res *reservation, pool inventory.Pool, launched []*machine.Machine, allowOtherDomain bool,
) []*machine.Machine {
	for _, reservedPool := range inventory.SortedPools(res.machines) {
		sameSource := r.Stock.Source(reservedPool) == r.Stock.Source(pool)
		matches := sameSource || (allowOtherDomain && reservedPool.Offering == pool.Offering)
		count := min(int32(len(launched)), res.machines[reservedPool])
		if !matches || count == 0 {
			continue
		}
		for _, m := range launched[:count] {
			m.Reservation = res
		}
		launched = launched[count:]
		inventory.AddTo(res.machines, reservedPool, -count)
		r.hold(reservedPool, -count)
		if !sameSource { // the machines came from other stock, so the reserved stock is free again
			r.PlanQueue.StockFreed(now.Add(r.Policy.PassDebounce))
		}
	}
	return launched
}

// keptMachines returns how many empty machines of a pool must not be removed, because reservations are going to use them. It also returns when
// the last of these reservations expires.
func (r *reservations) keptMachines(pool inventory.Pool) (machines int, until time.Time) {
	for _, res := range r.all {
		if n := res.surplusToKeep[pool]; n > 0 {
			machines += int(n)
			until = timeutil.Latest(until, res.until)
		}
	}
	return machines, until
}

// usableByOffering returns how many reserved machines the cluster can launch, by offering and domain. The result may be lower than the reserved
// number if the provider's stock has shrunk in the meantime.
func (r *reservations) usableByOffering() (out map[string]map[string]int32) {
	for source, n := range r.Stock.BySource(r.held) {
		pool := r.Stock.PoolOf(source)
		if out == nil {
			out = map[string]map[string]int32{}
		}
		if out[pool.Offering] == nil {
			out[pool.Offering] = map[string]int32{}
		}
		out[pool.Offering][pool.Domain] = min(n, r.Stock.Unused(pool))
	}
	return out
}

// launchableFrom returns how many machines the cluster can launch from a source of stock (see sourceFunc). It counts both the cluster's
// reserved machines and the free machines.
func (r *reservations) launchableFrom(source inventory.Pool) int32 {
	offering := r.Stock.PoolOf(source).Offering
	if r.Unreachable || r.Offering(offering) == nil {
		return 0
	}
	reserved := int64(min(r.heldIn(source), r.Stock.Unused(source)))
	free := int64(r.Stock.Free(source))
	return int32(min(reserved+free, math.MaxInt32))
}

// heldIn returns how many machines the reservations hold in a source of stock.
func (r *reservations) heldIn(source inventory.Pool) int32 { return r.Stock.BySource(r.held)[source] }

// shareRows returns the entries for this replica's Share that count the reserved machines, including those of undecided requests. Other
// replicas subtract these machines from their stock.
func (r *reservations) shareRows() []plan.Occupied {
	counts := map[plan.Occupied]int32{}
	add := func(machines map[inventory.Pool]int32) {
		for source, n := range r.Stock.BySource(machines) {
			counts[occupiedKey(source, 0)] += n
		}
	}
	for _, machines := range r.announced {
		add(machines)
	}
	add(r.held)
	return occupiedRows(counts)
}

// restore adds the reservations from a stored record. It caps each expiry time at rollups.MaxTTL from now, in case the stored time comes from
// a wrong clock.
func (r *reservations) restore(now time.Time, records []checkpoint.Reservation) {
	for _, stored := range records {
		res := &reservation{ReservationKey: rollups.ReservationKey{Dispatcher: stored.Dispatcher, ID: stored.ID}}
		machines := map[inventory.Pool]int32{}
		for _, m := range stored.Machines {
			inventory.AddTo(machines, inventory.Pool{Offering: m.Offering, Domain: m.Domain}, m.Count)
		}
		res.until = timeutil.NotAfter(now.Add(rollups.MaxTTL), stored.Until)
		r.all = append(r.all, res)
		r.setMachines(now, res, machines)
	}
}
