package dispatch

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// collect keeps the room and the stock that are free for a job that no option can carry yet, so that later jobs do not get them. It does so
// where the job starts first, or else where the fewest machines are missing. The result is nil if the job does not collect. start describes
// when it starts.
//
// A job does not collect while an earlier one does so in pools that could carry it. Otherwise a long queue would keep machines idle in every pool.
func (p *pass) collect(j *Job, options []*option) (best *collection, start string) {
	h := p.histories[j.ID]
	if couldCarry(p.collected, options) {
		h.period.Interrupt(p.now)
		return nil, timeline.Unknown("the machines that it needs are held for an earlier job")
	}
	all := p.collections(options, func(o *option) []*pool { return o.worker.pools })
	if len(all) == 0 {
		return nil, timeline.Unknown("no known stock is large enough")
	}
	best, start = p.chooseCollection(j, all)
	if best == nil {
		return nil, start
	}
	lentUntil := h.start.LendsUntil(j.strict)
	best.worker.collect(best.sets, best.pools, lentUntil)
	p.take(best.worker, best.reserve, lentUntil)
	for _, from := range best.pools {
		p.lenders[from.poolName] = best.worker
	}
	p.collected = append(p.collected, best.pools...)
	p.kept = append(p.kept, best.pools...)
	best.rejection += fmt.Sprintf("; machines are held for it here as they become free, and it lacks %d of %d", best.missing, best.needed)
	// Empty nodes of the same pools in other clusters return to the stock only if no later job gets them.
	visited := map[*worker]bool{best.worker: true}
	for _, o := range options {
		if !visited[o.worker] && o.short && o.uses(best.pools) {
			visited[o.worker] = true
			o.worker.collect(part(o.sets, best.missing, best.needed), best.pools, time.Time{})
		}
	}
	return best, start
}

// chooseCollection returns where a job collects, and describes its start; nil if it does not collect now.
func (p *pass) chooseCollection(j *Job, all []*collection) (best *collection, start string) {
	h := p.histories[j.ID]
	w := p.collector(j)
	best = p.soonest(all, h)
	if best == nil {
		best = nearest(all)
		start = timeline.Unknown(timeline.NoSlot)
		w.Period = w.PeriodWith(best.missing, p.now)
	} else {
		w.Basis = collect.TimeLimits
		w.Period.Interrupt(p.now)
		h.start.Protection = collect.Protected
		start = h.start.Starts()
		if couldCarry(best.pools, p.waiting) {
			h.start.Protection = collect.MayBeOvertaken
			start = h.start.Unless("an earlier job may take its machines")
		}
	}
	h.period = w.Period
	if !w.CollectsNow(p.now) {
		return nil, start
	}
	return best, start
}

// couldCarry reports whether the whole stock of some pools is enough for an option that lacks capacity.
func couldCarry(pools []*pool, options []*option) bool {
	return slices.ContainsFunc(options, func(o *option) bool {
		own := slices.DeleteFunc(slices.Clone(o.worker.pools), func(from *pool) bool { return !from.among(pools) })
		return o.short && len(placements(o.sets, nil, own, o.worker.wholeSupply())) > 0
	})
}

// collections returns the places in which a job could collect, in the given pools of each option: those whose whole stock could carry it.
func (p *pass) collections(options []*option, pools func(*option) []*pool) (all []*collection) {
	for _, o := range options {
		if !o.short {
			continue
		}
		// The free room is left out, as the nodes with that room are part of the whole stock.
		for _, whole := range placements(o.sets, nil, pools(o), o.worker.wholeSupply()) {
			all = append(all, p.collection(o, whole))
		}
	}
	return all
}

// nearest returns the first collection that lacks the fewest machines; nil if there is none.
func nearest(all []*collection) *collection {
	if len(all) == 0 {
		return nil
	}
	return slices.MinFunc(all, func(a, b *collection) int { return cmp.Compare(a.missing, b.missing) })
}

// among reports whether the pool is one of the pools, which may belong to another worker.
func (p poolName) among(pools []*pool) bool {
	return slices.ContainsFunc(pools, func(other *pool) bool { return other.poolName == p })
}

// nodesIn returns the nodes of the pools that have room for one of the pods.
func (w *worker) nodesIn(pools []*pool, sets []nodefit.PodSet) *nodefit.Room {
	return nodefit.Of(slices.DeleteFunc(w.free(sets, timeline.Never).Members(), func(n *fit.Node) bool { return !w.poolOf[n.Name].among(pools) }))
}

// withRoom returns how many nodes of each of the pools have room for a pod of the option.
func (o *option) withRoom(pools []*pool) machines {
	out := machines{}
	if len(pools) == 0 {
		return out
	}
	for _, n := range o.worker.nodesIn(pools, o.sets).Members() {
		out[o.worker.poolOf[n.Name]]++
	}
	return out
}

// collect takes room for the pods on the nodes of the pools. Jobs that end before lentUntil may use it meanwhile.
func (w *worker) collect(sets []nodefit.PodSet, pools []*pool, lentUntil time.Time) {
	w.collects = true
	w.assume(w.nodesIn(pools, sets), nodefit.ReservedRoom{PodSets: sets}, lentUntil)
}

// collector returns a job for package collect. It counts as a gang even with one pod.
func (p *pass) collector(j *Job) collect.Workload {
	return collect.Workload{Policy: collect.OfDispatcher(p.CollectAfter), Created: j.Workloads[0].CreationTimestamp.Time, Period: p.histories[j.ID].period}
}

// collection is what a job has of the machines that it needs in some pools.
type collection struct {
	*option
	pools []*pool
	// reserve are the machines that it gets from the stock, and existing those that had room for it.
	reserve, existing machines
	needed, missing   int32
}

// place identifies the worker, the flavors and the pools.
func (c *collection) place() string {
	place := strconv.Quote(c.worker.name) + c.flavors
	for _, from := range c.pools {
		place += from.key()
	}
	return place
}

// keep returns as many machines as the job needs: those with room, and for the others the first pool.
func (c *collection) keep() machines {
	out := machines{}
	left := c.needed
	for _, from := range c.pools {
		if n := min(left, c.existing[from.poolName]); n > 0 {
			out[from.poolName] = n
			left -= n
		}
	}
	if left > 0 {
		out[c.pools[0].poolName] += left
	}
	return out
}

func (p *pass) collection(o *option, whole placement) *collection {
	c := &collection{option: o, pools: whole.pools, reserve: machines{}}
	for _, n := range whole.machines {
		c.needed += n
	}
	if len(topologyKeys(o.sets)) > 0 { // the other pools may be in other domains
		c.pools = slices.DeleteFunc(slices.Clone(c.pools), func(p *pool) bool { return whole.machines[p.poolName] == 0 })
	}
	c.existing = o.withRoom(c.pools)
	onRoom := nodefit.New(o.worker.nodesIn(c.pools, o.sets).Nodes()).Place(o.sets)
	c.missing = share(c.needed, onRoom.Wanted-onRoom.Placed, onRoom.Wanted)
	available := p.supply(o.worker, timeline.Never)
	for _, from := range c.pools {
		if n := min(c.missing, available.of(from)); n > 0 {
			available = available.after(from, n)
			c.reserve[from.poolName] = n
			c.missing -= n
		}
	}
	return c
}

// uses reports whether the option's pods could run in one of the pools of another worker.
func (o *option) uses(pools []*pool) bool {
	return slices.ContainsFunc(o.worker.pools, func(own *pool) bool { return own.among(pools) && maxPodsOn(&own.node, o.sets) > 0 })
}

// part returns the sets with the part n/of of their pods.
func part(sets []nodefit.PodSet, n, of int32) []nodefit.PodSet {
	sets = slices.Clone(sets)
	for i := range sets {
		sets[i].Count = share(sets[i].Count, n, of)
	}
	return sets
}

// share returns the part n/of of a total, rounded up.
func share(total, n, of int32) int32 {
	return int32((int64(total)*int64(n) + int64(of) - 1) / int64(max(of, 1)))
}
