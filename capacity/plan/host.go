package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// spareRoom is the part of a machine that a consolidation leaves free if it has several kinds of pods: the scheduler may place them in
// another order than planned.
const spareRoom = 0.05

// node is what does not change about a host.
type node struct {
	machine *machine // nil for a node that this plan adds
	pool    *pool    // nil for a machine whose pool is not offered any more
	zone    int      // in problem.zones
	shape   *shape
	cost    float64
	tier    int
	prepaid bool
}

func (n *node) added() bool { return n.machine == nil }

func (n *node) spot() bool { return n.pool != nil && n.pool.offering.Spot }

// claimed reports whether another cluster has to give up the node first.
func (n *node) claimed() bool { return n.added() && n.pool.occupied != nil }

func (n *node) at() poolName {
	if n.added() {
		return n.pool.poolName
	}
	return n.machine.at
}

func (n *node) state() machineState {
	if n.added() {
		return stateInFlight
	}
	return n.machine.state
}

func (n *node) active() bool { return n.state() == stateActive }

func (n *node) unschedulable() bool { return !n.added() && n.machine.unschedulable }

func (n *node) settled() bool { return n.active() && n.machine.settled }

// host is a machine, or a node that this plan adds, with the pods that are planned there.
type host struct {
	node
	free  vector
	loads []load
	pods  int64
	marks
}

// marks is what the phases of a plan have decided about a host. They are changed only with the function assign.
type marks struct {
	// full and keeps: see Allotment. trial: see Launch.
	full, trial []*demand
	keeps       int32
	// chosen: the offering was selected for many nodes together, and is not replaced.
	chosen bool
	// spread: spreadSpot has decided about its pool.
	spread bool
	// shrunk: pods were removed from this machine, so earlier "full" marks are no longer valid.
	shrunk bool
	// leaving: the machine will be reclaimed, and its pods have places elsewhere.
	leaving bool
	// fixed: a pod here cannot move.
	fixed bool
	// spared: pending pods are not placed here, as new nodes for them cost far less.
	spared bool
	// busy: pods are on their way to the machine or away from it, so a consolidation leaves it alone.
	busy bool
	// tied: where its pods may go depends on pods that are on their way.
	tied bool
	// retiring: the machine should run empty. fits: its pods would fit on others.
	retiring, fits bool
	// toll is the price of evicting its pods, divided by the hours for which the saving is likely to last. saving is per hour, if it is leaving.
	toll, saving float64
	// noHeadroom: headroom is not placed here, as pods need the machine's part of a limit.
	noHeadroom bool
}

// newHost returns a node of the pool that is not part of the plan yet.
func newHost(pl *pool) *host {
	return &host{node: node{pool: pl, zone: pl.zone, shape: pl.shape, cost: pl.cost, tier: pl.tier, prepaid: pl.prepaid}, free: slices.Clone(pl.shape.room)}
}

// load is a number of pods of one demand.
type load struct {
	demand *demand
	pods   int32
}

// byDemand sorts loads in the order in which their demands are served.
func byDemand(a, b load) int { return cmp.Compare(a.demand.index, b.demand.index) }

// hostLoad is a load on a host.
type hostLoad struct {
	host *host
	load
}

// put adds n pods of d; a negative n removes them. Only placement may call it for a host that is part of the plan.
func (h *host) put(d *demand, n int32) {
	take(h.free, d, n)
	h.pods += int64(n)
	if i := h.positionOf(d); i < 0 {
		h.loads = append(h.loads, load{d, n})
	} else if h.loads[i].pods += n; h.loads[i].pods == 0 {
		h.loads = slices.Delete(h.loads, int(i), int(i)+1)
	}
}

// positionOf returns the index of the load of d; -1 if there is none.
func (h *host) positionOf(d *demand) int32 {
	return int32(slices.IndexFunc(h.loads, func(l load) bool { return l.demand == d }))
}

// returned reports whether the plan had added the node, and has given it back to the stock.
func (h *host) returned() bool { return h.added() && h.leaving }

// withoutSpareRoom returns a copy of the host that is not part of the plan, and keeps no room free.
func (h *host) withoutSpareRoom() *host {
	draft := *h
	draft.free = slices.Clone(h.shape.room)
	for _, l := range h.loads {
		take(draft.free, l.demand, l.pods)
	}
	return &draft
}

// reclaiming reports whether the machine is or will be reclaimed. It gets pods only if that saves a launch.
func (h *host) reclaiming() bool { return h.leaving || h.state() == stateReclaiming }

func (h *host) podsOf(d *demand) int32 {
	for _, l := range h.loads {
		if l.demand == d {
			return l.pods
		}
	}
	return 0
}

func (h *host) membersOf(u *unit) (n int64) {
	for _, l := range h.loads {
		if l.demand.unit == u {
			n += int64(l.pods)
		}
	}
	return n
}

// has reports whether the host has pods of a demand for which is returns true.
func (h *host) has(is func(*demand) bool) bool {
	return slices.ContainsFunc(h.loads, func(l load) bool { return is(l.demand) })
}

// awaits reports whether it is still open if the host gets pods of d.
func (h *host) awaits(d *demand) bool {
	return slices.Contains(h.trial, d) || !h.settled() && h.podsOf(d) > 0 && (h.added() || !h.machine.reused)
}

// onTrial reports whether the host is there only for pods that the scheduler has refused. Nothing else in the cluster waits for it.
func (h *host) onTrial() bool {
	return len(h.trial)+len(h.full) > 0 && !h.leaving && !h.has(func(d *demand) bool { return !slices.Contains(h.trial, d) })
}

// used returns the used part of the host, from 0 to 1, of the resource that is used most.
func (h *host) used() (part float64) {
	for i, room := range h.shape.room {
		if room > 0 && room < unlimited/2 {
			part = max(part, 1-float64(h.free[i])/float64(room))
		}
	}
	return part
}

// usedWith returns what used would return with one more pod of d.
func (h *host) usedWith(d *demand) (part float64) {
	for i, room := range h.shape.room {
		if room > 0 && room < unlimited/2 {
			part = max(part, 1-float64(h.free[i]-d.request[i])/float64(room))
		}
	}
	return part
}

// needed returns the room that another node needs for the host's pods. The target of a consolidation keeps its spare room.
func (h *host) needed() vector {
	v := make(vector, len(h.free))
	for _, l := range h.loads {
		take(v, l.demand, -l.pods)
	}
	for i := range v {
		if v[i] == 0 {
			v[i] = -unlimited // DaemonSets may request more of it than the node has
		} else if h.keeps > 0 && len(h.loads) > 1 {
			v[i] = min(h.shape.room[i], int64(float64(v[i])/(1-spareRoom)))
		}
	}
	return v
}

// ranked is a host with a figure to sort by.
type ranked struct {
	*host
	rank float64
}

// rank returns the hosts for which keep returns true, each with its figure, in the order of compare.
func rank(hosts []*host, keep func(*host) bool, figure func(*host) float64, compare func(a, b ranked) int) (list []ranked) {
	for _, h := range hosts {
		if keep(h) {
			list = append(list, ranked{h, figure(h)})
		}
	}
	slices.SortStableFunc(list, compare)
	return list
}

// fullestFirst returns hosts in the order in which they get pods: Ready machines, then those on their way, then added
// nodes; the fullest first, so that empty hosts stay empty.
func fullestFirst(hosts []*host, keep func(*host) bool) []ranked {
	return rank(hosts, keep, (*host).used, func(a, b ranked) int {
		return cmp.Or(trueFirst(b.added(), a.added()), trueFirst(b.state() == stateInFlight, a.state() == stateInFlight),
			cmp.Compare(b.rank, a.rank), cmp.Compare(a.shape.key, b.shape.key))
	})
}

// leastUsed returns hosts by the worth of their pods and their toll, compared with their cost.
func leastUsed(hosts []*host, keep func(*host) bool) []ranked {
	return rank(hosts, keep, func(h *host) float64 { return (h.worth() + h.toll) / h.cost }, byRank)
}

func byRank(a, b ranked) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.shape.key, b.shape.key))
}

func everyHost(*host) bool { return true }

func (n *node) zoneName() string { return n.shape.labels[corev1.LabelTopologyZone] }

// worth is the least that the host's pods would cost on other nodes. Pods of different demands can share the room that each leaves vacant.
func (h *host) worth() (sum float64) {
	var vacant float64
	for _, l := range h.loads {
		sum += float64(l.pods) * (l.demand.priceOn(h) - l.demand.vacant)
		vacant = max(vacant, float64(l.pods)*l.demand.vacant)
	}
	return sum + vacant
}

func totalCost(hosts []*host) (sum float64) {
	for _, h := range hosts {
		sum += h.cost
	}
	return sum
}

func including[T comparable](list []T, entry T) []T {
	if slices.Contains(list, entry) {
		return list
	}
	return append(list, entry)
}
