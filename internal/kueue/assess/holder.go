package assess

import (
	"slices"

	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// A Holder takes capacity for the pods of one admitted workload, for as many as there is any.
type Holder struct {
	w     *Workload
	world World
	view  ledger.View
	// left are the pods that have got nothing yet.
	left []nodefit.PodSet
	// Replaces: the pods replace lost ones, so no promise has their nodes.
	Replaces bool
}

// NewHolder returns a holder for some pods of a workload.
func NewHolder(w *Workload, sets []nodefit.PodSet, world World) *Holder {
	left := slices.Clone(sets)
	slices.SortStableFunc(left, func(a, b nodefit.PodSet) int { return describe.CompareSizes(b.Profile.Resources, a.Profile.Resources) })
	return &Holder{w: w, world: world, view: world.Taken.For("", sets), left: left}
}

func (h *Holder) done() bool {
	return !slices.ContainsFunc(h.left, func(set nodefit.PodSet) bool { return set.Count > 0 })
}

// HasAny reports whether Ready nodes or the stock have room for one of the pods.
func (h *Holder) HasAny() bool {
	s := newStock(h.w, h.world)
	return len(h.view.Ready().Members()) > 0 || slices.ContainsFunc(h.left, func(pods nodefit.PodSet) bool {
		set := &PodSet{Profile: pods.Profile}
		return s.room(set, s.matching(set)...) > 0
	})
}

// HoldAll goes through the places in which the pods may end up, the most likely first. It returns the names of the Ready nodes on which it
// has taken free room, and the stock that it has taken beyond the promise.
func (h *Holder) HoldAll() (readyNodes []string, beyond ledger.Stock) {
	vacated := func() *nodefit.Room { return h.view.Vacated(h.w.Victims) }
	// Free nodes in other domains are of no use to a gang that preempts.
	promise := h.world.Taken.PromiseOf(h.w.Key)
	if len(promise.Nodes) == 0 && slices.ContainsFunc(h.left, needsDomain) && !h.fits(h.view.Upcoming()) && h.fits(vacated()) {
		h.holdRoom(vacated)
	}
	readyNodes = nodefit.NodesOf(h.holdRoom(h.view.Ready))
	upcoming := h.holdRoom(h.view.Upcoming)
	if h.Replaces {
		h.world.Taken.Replacements(h.w.Key, nodefit.NodesOf(upcoming))
	}
	beyond = h.holdStock()
	h.world.Taken.Launch(h.w.Key, beyond, true)
	h.holdRoom(vacated)
	h.holdRoom(h.view.Launched)
	return readyNodes, beyond
}

func needsDomain(set nodefit.PodSet) bool {
	return (set.Profile.Group != nil && set.Profile.Group.TopologyKey != "") || len(set.Slices) > 0
}

func (h *Holder) fits(free *nodefit.Room) bool {
	p := free.Place(h.left)
	p.GiveBack()
	return p.Complete()
}

// holdRoom puts pods on the nodes of a room, and returns where.
func (h *Holder) holdRoom(where func() *nodefit.Room) []nodefit.Placement {
	if h.done() {
		return nil
	}
	free := where()
	if len(free.Members()) == 0 {
		return nil
	}
	held := []nodefit.Placement{free.Place(h.left)}
	if held[0].Complete() {
		h.left = nil
	} else {
		held = free.Parts(h.left)
		for i := range held {
			h.left[i].Count -= held[i].Placed
		}
	}
	nodefit.Return(held)
	h.world.Taken.Add(ledger.Hold{Kind: ledger.Promised, Priority: h.w.PodPriority, Room: held})
	return held
}

// holdStock puts pods on the promised nodes, and then on others of the stock, which the autoscaler launches for them. It returns these others.
func (h *Holder) holdStock() ledger.Stock {
	beyond := ledger.Stock{}
	if !h.done() {
		promise := h.world.Taken.PromiseOf(h.w.Key)
		s := newStock(h.w, h.world)
		s.own = promise.Nodes
		h.takeFrom(s, func(hint *Hint) bool { return promise.Nodes[hint.Name] > 0 })
		h.takeFrom(s, func(*Hint) bool { return true })
		for hint, n := range s.nodes {
			beyond[hint] = max(0, n-promise.Nodes[hint])
		}
		h.world.Taken.Add(ledger.Hold{Kind: ledger.Promised, Stock: beyond, Opened: s.opened()})
	}
	return beyond
}

func (h *Holder) takeFrom(s *stock, which func(*Hint) bool) {
	if h.done() {
		return
	}
	for i := range h.left {
		set := &PodSet{Profile: h.left[i].Profile}
		for _, hint := range s.matching(set) {
			if !which(hint) {
				continue
			}
			if pods := int32(min(int64(h.left[i].Count), s.room(set, hint))); pods > 0 {
				s.take(set, hint, pods)
				h.left[i].Count -= pods
			}
		}
	}
}
