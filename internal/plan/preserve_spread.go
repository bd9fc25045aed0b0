package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// preserveSpreads places the pods of machines that are being removed, if their need would otherwise lose a zone or its second node.
func preserveSpreads(p *placer) {
	replace := func(m *model.Machine, own *model.Node) {
		for _, id := range mathutil.SortedKeys(m.Running) {
			if need := p.ByID[id]; need != nil && need.SpreadRules.Nodes && !need.MovesOnlyTogether() {
				preserveSpread(p, need, m, own)
			}
		}
	}
	for i := range p.Replaced {
		replace(&p.Replaced[i], nil)
	}
	for _, node := range p.Nodes[:len(p.Machines)] {
		if node.Reclaiming() {
			replace(node.Machine, node)
		}
	}
}

// preserveSpread does that for the pods of one need on one machine. own is the machine's node if the machine may also stay, and otherwise nil.
func preserveSpread(p *placer, need *model.Need, m *model.Machine, own *model.Node) {
	// While the pods of a node move, their workload may be spread further than before. The drain keeps only the spread that it has begun with.
	if own != nil && own.State() == model.StateReclaiming && p.Unplaced(need) == 0 {
		return
	}
	zone := m.Labels[corev1.LabelTopologyZone]
	zones, nodes := p.ZonesOf(need)
	if nodes > 1 && (zones.Has(zone) || !need.SpreadRules.Zones) {
		return
	}
	running := runningSpread(p.Placement, need)
	lacksZone := need.SpreadRules.Zones && !zones.Has(zone) && zones.Len() < running.Zones
	lacksSecondNode := nodes < 2 && running.Nodes > 1
	if !lacksZone && !lacksSecondNode {
		return
	}
	pack := func() bool {
		if p.Unplaced(need) == 0 && p.KnowsRunningPods() { // other pods have taken the place that the plan had
			places := p.NodesOf(need)
			if i := slices.IndexFunc(places, func(node *model.Node) bool { return p.OpenPlaces(node, need) > 0 }); i >= 0 {
				p.Place(places[i], need, -1)
			}
		}
		pods := min(p.Unplaced(need), m.Running[need.ID])
		// Pods that run in one zone stay there. A node in another zone would count for all spread constraints, also for pods whose volumes are in this zone.
		if need.HasHardSpread() && (running.Zones > 1 || len(need.DomainSpreads) == 0) {
			pods = min(pods, 1) // the skew decides about the others
		}
		if lacksZone {
			p.placeNeed(need, pods, model.NodeFilter{}.With(corev1.LabelTopologyZone, zone))
		} else if pods > 0 {
			placeApart(p, need, pods, own)
		}
		return true
	}
	before := podspread.Width{Zones: zones.Len(), Nodes: nodes}
	wider := func(model.Outcome) bool { return need.SpreadRules.Narrows(p.SpreadOf(need), before) }
	p.TryProposal(model.Proposal{Pack: pack, Better: wider})
}

// placeApart places pods on a node that has no pods of their need. If there is none, it uses own, or launches a node if own is nil.
func placeApart(p *placer, need *model.Need, pods int32, own *model.Node) {
	usable := p.usableBeforeLaunch(need, model.NodeFilter{})
	for _, node := range model.FullestFirst(p.Nodes, func(node *model.Node) bool { return !node.Reclaiming() && node.PodsOf(need) == 0 && usable(node) }) {
		if p.PodsThatFit(node.Node, need, model.ForNewPods) > 0 && p.placeNeed(need, pods, model.NodeFilter{Node: node.Node}) > 0 {
			return
		}
	}
	if own != nil {
		p.placeNeed(need, pods, model.NodeFilter{Node: own})
	} else if len(need.DomainSpreads) == 0 {
		p.launch(need, pods, model.NodeFilter{})
	}
}

// runningSpread returns in how many zones and on how many nodes the need's pods run now.
func runningSpread(p *model.Placement, need *model.Need) podspread.Width {
	zones := sets.New[string]()
	nodes := 0
	for m := range p.AllMachines() {
		if m.Running[need.ID] > 0 {
			zones.Insert(m.Labels[corev1.LabelTopologyZone])
			nodes++
		}
	}
	return podspread.Width{Zones: zones.Len(), Nodes: nodes}
}

// neededBySpreads returns the retiring nodes that must get no taint, because the taint outweighs a spread constraint. Without these nodes, new pods
// of a need would find room in fewer zones, or on a single node.
func neededBySpreads(p *model.Placement, retiring *retiringMachines) map[*model.Node]bool {
	services := needsOfRetiringServices(p, retiring)
	asksToBeApart := func(need *model.Need) bool { return need.SpreadRules.Nodes || services[need.ID] }
	if !slices.ContainsFunc(p.Nodes, retiring.includes) || !slices.ContainsFunc(p.Needs, asksToBeApart) {
		return nil
	}
	r := newSpreadRoom(p, retiring)
	needed := map[*model.Node]bool{}
	for _, need := range p.Needs {
		if asksToBeApart(need) {
			r.markNeeded(need, needed)
		}
	}
	return needed
}

// spreadRoom finds the nodes that new pods need for their spread. usable has the Active nodes, first those that stay, and then the fullest.
type spreadRoom struct {
	*model.Placement
	retiring *retiringMachines
	usable   []*model.Node
	// free is the room of each of them, with its spare room.
	free []model.Vector
	// position has the index in usable, by Machine.Index. has is set to the examined need at the indexes of the nodes with its pods.
	position []int
	has      []*model.Need
	zones    sets.Set[int]
}

func newSpreadRoom(p *model.Placement, retiring *retiringMachines) spreadRoom {
	r := spreadRoom{Placement: p, retiring: retiring, position: make([]int, len(p.Machines)), zones: sets.New[int]()}
	r.usable = slices.DeleteFunc(slices.Clone(p.Nodes), func(node *model.Node) bool { return !node.Active() })
	slices.SortFunc(r.usable, func(a, b *model.Node) int {
		return cmp.Or(mathutil.TrueFirst(retiring.includes(b), retiring.includes(a)), cmp.Compare(b.Pods, a.Pods), model.InPlanOrder(a, b))
	})
	r.has = make([]*model.Need, len(r.usable))
	r.free = make([]model.Vector, len(r.usable))
	for i, node := range r.usable {
		r.free[i] = node.FreeWithSpareRoom()
		r.position[node.Machine.Index] = i
		r.zones.Insert(node.Zone)
	}
	return r
}

// markNeeded goes through the usable nodes until new pods of the need have room on two nodes, and in each zone if they ask for that. It marks the
// retiring nodes that it takes for that. A zone with at most one pod of the need requires two nodes with room: another pod may take the room of the
// first, and the need would then lose the zone.
func (r spreadRoom) markNeeded(need *model.Need, needed map[*model.Node]bool) {
	running := map[int]int32{} // by zone
	for node := range r.PlacesOf(need) {
		if !node.Active() {
			continue
		}
		r.has[r.position[node.Machine.Index]] = need
		if need.SpreadRules.Zones {
			running[node.Zone] += node.Machine.Running[need.ID]
		}
	}
	// completeZones need no further node. zonesWithRoom have at least one node with room.
	var completeZones, zonesWithRoom []int
	nodes := 0
	for i, node := range r.usable {
		if r.has[i] != need && !model.Fits(r.free[i], need) {
			continue
		}
		if !need.SpreadRules.Nodes && r.retiring.includes(node) && r.has[i] != need {
			continue // a service without a rule keeps its own nodes, and gets no others
		}
		addsSpread := nodes < 2 || (need.SpreadRules.Zones && !slices.Contains(completeZones, node.Zone))
		if !addsSpread || !node.Shape.AcceptsPods(need) {
			continue
		}
		if r.retiring.includes(node) {
			needed[node] = true
		}
		// A full node has room again during a rollout.
		room := model.Fits(r.free[i], need) || (node.Machine.RunningKnown && node.PodsOf(need) > node.Machine.Running[need.ID])
		if room && !node.Leaving && !node.Unschedulable() {
			if running[node.Zone] > 1 || slices.Contains(zonesWithRoom, node.Zone) {
				completeZones = model.AppendUnique(completeZones, node.Zone)
			}
			zonesWithRoom = model.AppendUnique(zonesWithRoom, node.Zone)
			nodes++
		}
		if nodes >= 2 && (!need.SpreadRules.Zones || len(completeZones) == r.zones.Len()) {
			return
		}
	}
}
