package assess

import (
	"slices"

	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// An AdmittedPlacer assumes capacity for the pods that one admitted workload lacks. If there is not enough for all pods, it assumes what there
// is.
type AdmittedPlacer struct {
	w     *Workload
	world World
	view  ledger.View
	// left are the pods that have got nothing yet.
	left []nodefit.PodSet
	// Replaces: the pods replace lost ones, so no reservation has their nodes.
	Replaces bool
}

// NewAdmittedPlacer returns a placer for some pods of a workload.
func NewAdmittedPlacer(w *Workload, sets []nodefit.PodSet, world World) *AdmittedPlacer {
	left := slices.Clone(sets)
	slices.SortStableFunc(left, func(a, b nodefit.PodSet) int { return describe.CompareSizes(b.Profile.Resources, a.Profile.Resources) })
	return &AdmittedPlacer{w: w, world: world, view: world.Taken.For("", sets), left: left}
}

func (p *AdmittedPlacer) done() bool {
	return !slices.ContainsFunc(p.left, func(set nodefit.PodSet) bool { return set.Count > 0 })
}

// HasRoomForAny reports whether Ready nodes or the stock have room for one of the pods.
func (p *AdmittedPlacer) HasRoomForAny() bool {
	s := newStock(p.w, p.world)
	return len(p.view.Ready().Members()) > 0 || slices.ContainsFunc(p.left, func(pods nodefit.PodSet) bool {
		set := &PodSet{Profile: pods.Profile}
		return s.room(set, s.matching(set)...) > 0
	})
}

// AssumeAll assumes capacity wherever the pods may end up, the most likely place first. It returns the names of the Ready nodes on which it has
// taken free room, and the stock that it has taken in addition to the reservation.
func (p *AdmittedPlacer) AssumeAll() (readyNodes []string, extraStock ledger.Stock) {
	vacated := func() *nodefit.Room { return p.view.Vacated(p.w.Victims) }
	// Free nodes in other domains are of no use to a gang that preempts.
	reservation := p.world.Taken.ReservationOf(p.w.Key)
	if len(reservation.Nodes) == 0 && slices.ContainsFunc(p.left, needsDomain) && !p.fits(p.view.Upcoming()) && p.fits(vacated()) {
		p.assumeRoom(vacated)
	}
	readyNodes = nodefit.NodesOf(p.assumeRoom(p.view.Ready))
	upcoming := p.assumeRoom(p.view.Upcoming)
	if p.Replaces {
		p.world.Taken.RecordReplacements(p.w.Key, nodefit.NodesOf(upcoming))
	}
	extraStock = p.assumeStock()
	p.world.Taken.RecordLaunch(p.w.Key, extraStock, true)
	p.assumeRoom(vacated)
	p.assumeRoom(p.view.Launched)
	return readyNodes, extraStock
}

func needsDomain(set nodefit.PodSet) bool {
	return (set.Profile.Group != nil && set.Profile.Group.TopologyKey != "") || len(set.Slices) > 0
}

func (p *AdmittedPlacer) fits(free *nodefit.Room) bool {
	placement := free.Place(p.left)
	placement.GiveBack()
	return placement.Complete()
}

// assumeRoom puts pods on the nodes of a room, and returns where.
func (p *AdmittedPlacer) assumeRoom(where func() *nodefit.Room) []nodefit.Placement {
	if p.done() {
		return nil
	}
	free := where()
	if len(free.Members()) == 0 {
		return nil
	}
	placements := []nodefit.Placement{free.Place(p.left)}
	if placements[0].Complete() {
		p.left = nil
	} else {
		placements = free.Parts(p.left)
		for i := range placements {
			p.left[i].Count -= placements[i].Placed
		}
	}
	nodefit.GiveBackAll(placements)
	p.world.Taken.Assume(ledger.Assumption{Kind: ledger.Reserved, Priority: p.w.PodPriority, Room: placements})
	return placements
}

// assumeStock puts pods on the reserved nodes, and then on further nodes of the stock, which the autoscaler will launch for them. It returns
// these further nodes.
func (p *AdmittedPlacer) assumeStock() ledger.Stock {
	extraStock := ledger.Stock{}
	if !p.done() {
		reservation := p.world.Taken.ReservationOf(p.w.Key)
		s := newStock(p.w, p.world)
		s.ownReservation = reservation.Nodes
		p.takeFrom(s, func(o *Offering) bool { return reservation.Nodes[o.Name] > 0 })
		p.takeFrom(s, func(*Offering) bool { return true })
		for offering, n := range s.nodes {
			extraStock[offering] = max(0, n-reservation.Nodes[offering])
		}
		p.world.Taken.Assume(ledger.Assumption{Kind: ledger.Reserved, Stock: extraStock, NewNodes: s.newNodes()})
	}
	return extraStock
}

func (p *AdmittedPlacer) takeFrom(s *stock, which func(*Offering) bool) {
	if p.done() {
		return
	}
	for i := range p.left {
		set := &PodSet{Profile: p.left[i].Profile}
		for _, o := range s.matching(set) {
			if !which(o) {
				continue
			}
			if pods := int32(min(int64(p.left[i].Count), s.room(set, o))); pods > 0 {
				s.take(set, o, pods)
				p.left[i].Count -= pods
			}
		}
	}
}
