package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file finds the latest time at which a job starts.

// end returns when the pods of a job that a worker admits at some time are gone at the latest.
func (j *Job) end(admitted time.Time) (end time.Time) {
	for _, wl := range j.Workloads {
		end = timeutil.Latest(end, workloads.End(wl, admitted.Add(timeline.Admission)))
	}
	return end
}

// launchBound returns how long a launch in one of the pools takes at most.
func (p *pass) launchBound(pools ...*pool) (longest time.Duration) {
	for _, from := range pools {
		longest = max(longest, cmp.Or(timeline.LaunchBound(from.start), p.StartTimeout))
	}
	return longest
}

// launchOf returns how long the launch of an option's new machines takes at most.
func (p *pass) launchOf(o *option) time.Duration {
	return p.launchBound(slices.DeleteFunc(slices.Clone(o.worker.pools), func(from *pool) bool { return o.machines[from.poolName] == 0 })...)
}

// startOf describes when a job starts that is dispatched now.
func (p *pass) startOf(o *option) string {
	if o.unknown || o.guessed {
		return timeline.Unknown("only a launch shows whether it gets its machines")
	}
	var start timeline.Estimate
	start.Update(timeline.Slot{Start: p.now.Add(p.launchOf(o) + timeline.Admission)}, true, p.now, 0)
	return start.Starts()
}

// occupy notes that a job on its way uses the assumed room until some time, and also the machines that are launched for it.
func (w *worker) occupy(assumed nodefit.Placement, launched machines, until time.Time) {
	for _, name := range nodefit.NodesOf([]nodefit.Placement{assumed}) {
		last := w.lastState(name)
		last.From = timeutil.Latest(last.From, until)
		w.states[name] = []timeline.State{last}
	}
	for _, from := range w.pools {
		if n := launched[from.poolName]; n > 0 {
			w.coming = append(w.coming, occupied{pool: from.poolName, machines: n, until: until})
		}
	}
}

func (w *worker) lastState(node string) timeline.State { return w.states[node][len(w.states[node])-1] }

// occupied are machines that are launched for a job.
type occupied struct {
	pool     poolName
	machines int32
	until    time.Time
}

// slotOf returns when a job has all machines of a collection. Its start allows for a launch even if it needs none there, as the job takes the
// first option that can carry it.
func (p *pass) slotOf(c *collection) (timeline.Slot, bool) {
	launch := p.launchBound(c.worker.usable(c.sets)...)
	return timeline.New(p.now, func() (nodes []timeline.Node, pools []timeline.Pool) {
		for _, name := range c.worker.nodes {
			if c.worker.poolOf[name].among(c.pools) {
				nodes = append(nodes, timeline.Node{States: c.worker.states[name], Launch: launch})
			}
		}
		available := p.supply(c.worker, timeline.Never)
		for _, from := range c.pools {
			free := available.of(from)
			available = available.after(from, free)
			pools = append(pools, p.futureStock(c, from, free, launch)...)
		}
		return nodes, pools
	}).Earliest(c.sets, timeline.WithStock)
}

// futureStock returns the machines of a pool that a collection can get besides the Ready nodes of its worker. So many are free now.
func (p *pass) futureStock(c *collection, from *pool, free int32, launch time.Duration) (pools []timeline.Pool) {
	add := func(machines int32, at time.Time, launch time.Duration) {
		pools = append(pools, timeline.Pool{State: timeline.State{From: at, Node: from.node}, Machines: machines, Launch: launch})
	}
	add(free, time.Time{}, launch)
	delays := map[*worker]time.Duration{c.worker: launch}
	workers := []*worker{c.worker}
	limited := from.limited || free < p.available(c.worker, from, timeline.Never)
	for _, name := range slices.Sorted(maps.Keys(p.workers)) {
		if w := p.workers[name]; w != c.worker && w.unavailable == "" && !limited {
			delays[w] = inflight.ReturnTime + launch
			workers = append(workers, w)
		}
	}
	// A machine that is launched for a job may be a Ready node already. So only as many count as are in no report.
	unseen := from.total - free
	for _, w := range workers {
		for _, name := range w.nodes {
			if w.poolOf[name] != from.poolName {
				continue
			}
			unseen--
			if last := w.lastState(name); w != c.worker && asGoodAsNew(&last.Node, from, c.sets) {
				add(1, last.From, delays[w])
			}
		}
	}
	for _, w := range workers {
		for _, o := range w.coming {
			if n := min(o.machines, unseen); o.pool == from.poolName && n > 0 {
				add(n, o.until, delays[w])
				unseen -= n
			}
		}
	}
	return pools
}

// asGoodAsNew reports whether a node has as much room for the pods as a new one. A report does not say whether it is empty.
func asGoodAsNew(n *fit.Node, from *pool, sets []nodefit.PodSet) bool {
	return maxPodsOn(n, sets) >= maxPodsOn(&from.node, sets)
}

// soonest returns where a job is certain to start first, and updates its estimate; nil if that is not known anywhere.
func (p *pass) soonest(all []*collection, h *history) *collection {
	var best, current *collection
	var first timeline.Slot
	due := cmp.Or(h.due, p.now)
	h.due = time.Time{}
	for _, c := range all {
		slot, found := p.slotOf(c)
		if found && !slot.Free.After(p.now) { // a node that looks empty may never return
			h.due = due
			slot.Start = due.Add(slot.Start.Sub(slot.Free))
			slot.Free = due
			found = p.now.Before(slot.Start)
		}
		if h.start.Exists() && c.place() == h.place && current == nil {
			h.start.Update(slot, found, p.now)
			current = c
		} else if found && (best == nil || slot.Start.Before(first.Start)) {
			best = c
			first = slot
		}
	}
	var other timeline.Estimate
	other.Update(first, best != nil, p.now, 0)
	if current != nil && h.start.Exists() && (best == nil || !h.start.YieldsTo(other)) {
		return current
	}
	h.start.Estimate = other
	if best != nil {
		h.place = best.place()
	}
	return best
}
