package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/limits"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// supply is the machines that one worker can get: the stock of each pool, within the limits that its pools share.
type supply struct {
	stock    func(*pool) int32
	limitsOf func(*pool) limits.List
	left     limits.Budget
}

// noSupply has no machines.
var noSupply = supply{stock: func(*pool) int32 { return 0 }, limitsOf: currentLimits}

func currentLimits(from *pool) limits.List { return from.limits }

func limitsOf(rows []*fleetpb.OfferingLimit) (list limits.List) {
	for _, row := range rows {
		list = append(list, wire.LimitFromProto(row))
	}
	return list
}

// supply returns what a worker can still get, for pods that end by the given time.
func (p *pass) supply(w *worker, end time.Time) supply {
	withoutLoans := p.limitsLeft(w, timeline.Never)
	return supply{limitsOf: currentLimits, left: p.limitsLeft(w, end), stock: func(from *pool) int32 {
		machines := p.available(w, from, end)
		if p.lenders[from.poolName] == w {
			return machines
		}
		// A machine of another pool would go on using a borrowed limit after its pods have ended.
		allowed, _ := withoutLoans.Allows(from.limits, 0)
		return min(machines, allowed)
	}}
}

// limitsLeft returns what the jobs of this pass leave of a worker's limits, for pods that end by the given time.
func (p *pass) limitsLeft(w *worker, end time.Time) limits.Budget {
	left := maps.Clone(w.left)
	for _, from := range w.charged {
		left.Take(from.limits, 0, w.taken.EndingBy(end).Taken(from.key(), ""))
	}
	return left
}

// wholeSupply returns what the worker could have if all machines were free. An unknown stock cannot be collected.
func (w *worker) wholeSupply() supply {
	return supply{left: w.totalLeft, limitsOf: func(from *pool) limits.List { return from.totalLimits }, stock: func(from *pool) int32 {
		if from.unknown {
			return 0
		}
		return from.total
	}}
}

// of returns the machines of a pool, if no other pool gets any.
func (s supply) of(from *pool) int32 {
	allowed, _ := s.left.Allows(s.limitsOf(from), 0)
	return min(s.stock(from), allowed)
}

// after returns the supply of the other pools when one has got so many machines.
func (s supply) after(from *pool, machines int32) supply {
	if machines > 0 && len(s.limitsOf(from)) > 0 {
		s.left = maps.Clone(s.left)
		s.left.Take(s.limitsOf(from), 0, machines)
	}
	return s
}

// byYield returns the pools, beginning with those in which the limits allow the most pods.
func (s supply) byYield(sets []nodefit.PodSet, pools []*pool) []*pool {
	yield := map[*pool]float64{}
	for _, from := range pools {
		yield[from] = s.left.Yield(s.limitsOf(from), maxPodsOn(&from.node, sets))
	}
	return slices.SortedStableFunc(slices.Values(pools), func(a, b *pool) int { return cmp.Compare(yield[b], yield[a]) })
}

// roomFor returns how many pods of one set fit on new machines of the pools.
func (s supply) roomFor(set nodefit.PodSet, pools []*pool) (pods int64) {
	sets := []nodefit.PodSet{set}
	for _, from := range s.byYield(sets, pools) {
		if each := maxPodsOn(&from.node, sets); each > 0 {
			machines := max(s.of(from), 0)
			pods += int64(each) * int64(machines)
			s = s.after(from, machines)
		}
	}
	return pods
}
