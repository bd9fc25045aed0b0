package scaledown

import (
	"fmt"
	"maps"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

// IdleRetention decides how long the idle machines of each pool are kept, from their price, their launch time and the pool's idleHistory.
// It is not stored, so after a restart they are kept for Policy.ConsolidationDelay until the pattern has shown again.
type IdleRetention struct {
	*scope.Scope
	machines   *machine.Index
	othersWant func(cluster string, at inventory.Pool) bool
	pools      map[inventory.Pool]*keptPool
}

// NewIdleRetention returns the state without a history. othersWant reports whether another cluster than this one waits for a pool.
func NewIdleRetention(s *scope.Scope, machines *machine.Index, othersWant func(cluster string, at inventory.Pool) bool) *IdleRetention {
	return &IdleRetention{Scope: s, machines: machines, othersWant: othersWant, pools: map[inventory.Pool]*keptPool{}}
}

type keptPool struct {
	idleHistory
	// noted is the last time to keep that was logged.
	noted time.Duration
}

const (
	// waitingCores is what it is worth that pods need not wait for a machine: as much as so many of the cheapest cores cost in that
	// time. It is not an amount of money, as prices have no fixed unit.
	waitingCores = 48
	// assumedLaunchTime is for pools whose launch time is neither measured nor given by the provider.
	assumedLaunchTime = time.Minute
)

// SetIdle records how many machines of a pool no pod needs.
func (k *IdleRetention) SetIdle(now time.Time, at inventory.Pool, n int) {
	if k.pools[at] == nil {
		if n == 0 {
			return
		}
		k.pools[at] = &keptPool{}
	}
	k.pools[at].setIdle(now, n, k.Policy.ConsolidationDelay)
}

// Reclaimed records that the cluster has selected an idle machine.
func (k *IdleRetention) Reclaimed(at inventory.Pool) {
	if p := k.pools[at]; p != nil {
		p.reclaimed()
	}
}

// Launched records a launch for pending pods.
func (k *IdleRetention) Launched(now time.Time, at inventory.Pool) {
	if p := k.pools[at]; p != nil {
		p.needed(now, k.Policy.ConsolidationDelay)
	}
}

// Expire removes old history.
func (k *IdleRetention) Expire(now time.Time) {
	maps.DeleteFunc(k.pools, func(_ inventory.Pool, p *keptPool) bool { return p.forget(now) })
}

// Longer returns how many idle machines of a pool are kept for longer than Policy.ConsolidationDelay, and for how long in all. None
// is while another cluster waits for the pool.
func (k *IdleRetention) Longer(now time.Time, at inventory.Pool) (keep time.Duration, machines int) {
	p := k.pools[at]
	if p == nil || p.idle == 0 {
		return k.Policy.ConsolidationDelay, 0
	}
	keep, machines = p.best(now, k.terms(at))
	if machines > 0 && k.othersWant(k.ID, at) {
		return k.Policy.ConsolidationDelay, 0
	}
	if machines > 0 && k.Stock.Free(at) == 0 {
		k.RequeueAfter(now, time.Minute) // another cluster may wait by then
	}
	if machines > 0 && keep != p.noted {
		p.noted = keep
		k.Note("", fmt.Sprintf("%s in %s is often needed again soon: a machine there has to be surplus for %s", at.Offering, at.Domain, keep))
	}
	return keep, min(machines, p.idle)
}

// terms returns the terms of a pool. A launch costs the machine's price and the wait of its pods, both for the launch time.
func (k *IdleRetention) terms(at inventory.Pool) keepTerms {
	t := keepTerms{least: k.Policy.ConsolidationDelay, launch: assumedLaunchTime}
	if o := k.Offering(at.Offering); o != nil && o.ProvisioningTime > 0 {
		t.launch = o.ProvisioningTime
	}
	var price float64
	var newest time.Time
	for _, m := range k.machines.In(at) {
		price = max(price, m.Cost)
		if m.ReadyAt.After(newest) && !m.RequestedAt.IsZero() {
			newest = m.ReadyAt
			t.launch = min(m.ReadyAt.Sub(m.RequestedAt), k.Policy.RegistrationDeadline)
		}
	}
	factor := 1.0 + waitingCores // without prices, as for a machine of one core
	if price > 0 {
		factor = min(factor, 1+waitingCores*k.corePrice()/price)
	}
	t.worth = time.Duration(factor * float64(t.launch))
	return t
}

// corePrice returns the lowest price of one core among the offerings that have a price.
func (k *IdleRetention) corePrice() float64 {
	lowest := k.Stock.Index.CorePrice
	for _, o := range k.Stock.Index.Restricted {
		if inventory.MayUse(o, k.ID) {
			lowest = inventory.LowerCorePrice(lowest, o)
		}
	}
	return lowest
}
