package admission

import (
	"cmp"
	"maps"
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/courses"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/room"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// holdBooked takes the capacity that the class and other holders have promised.
func (r *round) holdBooked(world World) {
	for _, b := range r.booked {
		var w Workload
		if b.Workload != nil && workloads.Reserved(b.Workload) {
			w = r.cluster.workload(b.Workload, checkOf(r.cluster, &courses.Course{Class: true}), &kueue.AdmissionCheckState{})
		}
		if w.resumes(r.now) {
			contest(&w, world)
		}
		if b.Preempts() && workloads.Reserved(b.Workload) {
			newHolder(&w, b.PodSets, world).holdAll()
			continue
		}
		held := []room.Placement{room.Reserve(world.taken.For("", b.PodSets).Ready(), b.Holding)}
		room.Return(held)
		world.taken.Add(ledger.Hold{Kind: ledger.Launching, Room: held})
	}
}

// holdAdmitted takes the capacity for the pods that admitted workloads lack.
func (r *round) holdAdmitted(world World) {
	incomplete := slices.DeleteFunc(slices.Collect(maps.Values(r.admitted)), func(a *admitted) bool { return len(a.lacking) == 0 })
	// The scheduler serves higher priorities first, and the ledger gives upcoming nodes to the oldest promise.
	slices.SortFunc(incomplete, func(a, b *admitted) int {
		return cmp.Or(cmp.Compare(b.w.podPriority, a.w.podPriority), a.state.LastTransitionTime.Compare(b.state.LastTransitionTime.Time),
			capacity.CompareBools(len(b.promised) > 0, len(a.promised) > 0), cmp.Compare(a.w.Key, b.w.Key))
	})
	for _, a := range incomplete {
		if a.evicted || a.w.resumes(r.now) {
			contest(&a.w, world)
		}
		h := newHolder(&a.w, a.lacking, world)
		h.replaces = a.wasComplete || !a.holds
		if a.holds || a.patient(h.hasAny, r.now) {
			h.holdAll()
		}
	}
}

// patient reports whether capacity is still held for the lacking pods. If they leave some unused for promiseTimeout, they wait for
// something else.
func (a *admitted) patient(offered func() bool, now time.Time) bool {
	if !a.offeredSince.IsZero() && now.Sub(a.offeredSince) >= a.w.Config.PromiseTimeout.Duration {
		return false
	}
	if offered() {
		a.offeredSince = times.Earliest(a.offeredSince, now)
	} else {
		a.offeredSince = time.Time{}
	}
	return true
}

// A holder takes capacity for the pods of one admitted workload, for as many as there is any.
type holder struct {
	w     *Workload
	world World
	view  ledger.View
	// left are the pods that have got nothing yet.
	left []room.PodSet
	// replaces: the pods replace lost ones, so no promise has their nodes.
	replaces bool
}

func newHolder(w *Workload, sets []room.PodSet, world World) *holder {
	return &holder{w: w, world: world, view: world.taken.For("", sets), left: slices.Clone(sets)}
}

func (h *holder) done() bool {
	return !slices.ContainsFunc(h.left, func(set room.PodSet) bool { return set.Count > 0 })
}

// hasAny reports whether Ready nodes or the stock have room for one of the pods.
func (h *holder) hasAny() bool {
	s := newStock(h.w, h.world)
	return len(room.Members(h.view.Ready())) > 0 || slices.ContainsFunc(h.left, func(pods room.PodSet) bool {
		set := &PodSet{Profile: pods.Profile}
		return s.room(set, s.matching(set)...) > 0
	})
}

// holdAll goes through the places in which the pods may end up, the most likely first.
func (h *holder) holdAll() {
	vacated := func() *room.Room { return h.view.Vacated(h.w.victims) }
	// Free nodes in other domains are of no use to a gang that preempts.
	promise, _ := h.world.Ledger.book.Get(h.w.Key)
	if len(promise.Nodes) == 0 && slices.ContainsFunc(h.left, needsDomain) && !h.fits(h.view.Upcoming()) && h.fits(vacated()) {
		h.holdRoom(vacated)
	}
	h.holdRoom(h.view.Ready)
	upcoming := h.holdRoom(h.view.Upcoming)
	if h.replaces {
		h.world.taken.Replacements(h.w.Key, room.NodesOf(upcoming))
	}
	h.world.taken.Launch(h.w.Key, h.holdStock(), true)
	h.holdRoom(vacated)
	h.holdRoom(h.view.Launched)
}

func needsDomain(set room.PodSet) bool {
	return set.Profile.Group != nil && set.Profile.Group.TopologyKey != "" || len(set.Slices) > 0
}

func (h *holder) fits(free *room.Room) bool {
	p := free.Place(h.left)
	p.GiveBack()
	return p.Complete()
}

// holdRoom puts pods on the nodes of a room, and returns where.
func (h *holder) holdRoom(where func() *room.Room) []room.Placement {
	if h.done() {
		return nil
	}
	free := where()
	held := []room.Placement{free.Place(h.left)}
	if held[0].Complete() {
		h.left = nil
	} else {
		held = room.Parts(free, h.left)
		for i := range held {
			h.left[i].Count -= held[i].Placed
		}
	}
	room.Return(held)
	h.world.taken.Add(ledger.Hold{Kind: ledger.Promised, Priority: h.w.podPriority, Room: held})
	return held
}

// holdStock puts pods on the promised nodes, and then on others of the stock, which the autoscaler launches for them. It returns these others.
func (h *holder) holdStock() ledger.Stock {
	beyond := ledger.Stock{}
	if !h.done() {
		promise, _ := h.world.Ledger.book.Get(h.w.Key)
		s := newStock(h.w, h.world)
		s.own = promise.Nodes
		h.takeFrom(s, func(hint *Hint) bool { return promise.Nodes[hint.Name] > 0 })
		h.takeFrom(s, func(*Hint) bool { return true })
		for hint, n := range s.nodes {
			beyond[hint] = max(0, n-promise.Nodes[hint])
		}
		h.world.taken.Add(ledger.Hold{Kind: ledger.Promised, Stock: beyond, Opened: s.opened()})
	}
	return beyond
}

func (h *holder) takeFrom(s *stock, which func(*Hint) bool) {
	for i := range h.left {
		set := &PodSet{Profile: h.left[i].Profile}
		for _, hint := range s.matching(set) {
			if pods := int32(min(int64(h.left[i].Count), s.room(set, hint))); pods > 0 && which(hint) {
				s.take(set, hint, pods)
				h.left[i].Count -= pods
			}
		}
	}
}
