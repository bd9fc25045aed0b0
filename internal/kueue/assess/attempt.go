package assess

import (
	"cmp"
	"fmt"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// A placer puts the pods of one workload on free room and on a stock.
type placer struct {
	stock *stock
	free  *nodefit.Room
	a     Result
	// OnNodes is how many pods have free room, and used are the hints for the others, both by pod set.
	onNodes map[string]int32
	used    map[string][]*Hint
	// doubt is the first reason why the nodes are not certain.
	doubt string
}

// attempt places the workload of the stock, and leaves the room as it was. The outlook is at best LaunchFirst if the stock is hopeful.
// Otherwise only certain nodes count.
func attempt(s *stock, free *nodefit.Room) Result {
	var first *placer
	for _, order := range nodefit.Orders(hardestFirst(s.w.Concerned())) {
		p := &placer{stock: s.untouched(), free: free, onNodes: map[string]int32{}, used: map[string][]*Hint{}}
		if p.place(order) {
			return p.result()
		}
		first = cmp.Or(first, p)
		if p.a.Lacking[0] == order[0] {
			break // it does not fit even alone
		}
	}
	return first.a
}

// place reports whether the sets fit in this order.
func (p *placer) place(sets []*PodSet) bool {
	fits := true
	for _, unit := range unitsInOrder(sets) {
		if fits {
			fits = p.placeUnit(unit)
			continue
		}
		// A workload that collects keeps the capacity of its other sets, too.
		lack := p.a
		if p.placeUnit(unit) || p.a.Outlook != Never || lack.Outlook == Never {
			lack.Room = p.a.Room
			lack.Found = p.a.Found
			p.a = lack
		}
	}
	nodefit.Return(p.a.Room)
	p.a.Nodes = p.stock.nodes
	p.a.stock = p.stock
	p.a.priority = p.stock.w.PodPriority
	return fits
}

// result returns the assessment of a workload that fits.
func (p *placer) result() Result {
	s := p.stock
	a := p.a
	a.Updates = updates(s.w, s.world, p.used, a.Room)
	if guessesDevices(a.Room) {
		p.doubt = cmp.Or(p.doubt, "the devices of its new nodes are unknown")
	}
	if slices.ContainsFunc(s.w.Concerned(), func(set *PodSet) bool { return set.Spread != nil }) {
		p.doubt = cmp.Or(p.doubt, "the counts do not show whether its pods can be spread")
	}
	switch {
	case s.hopeful:
		a.Outlook = LaunchFirst
		a.Reason = ReasonProvisioning
		a.Text = s.w.Needs() + "its nodes are launched first"
		if p.doubt != "" {
			a.Text += ", as " + p.doubt
		}
	case p.doubt == "":
		ready := s.world.Taken.OnReady(a.Room)
		a.Outlook = CertainStock
		a.Reason = ReasonCapacityPromised
		a.Text = s.promiseMessage(ready, a.Found-ready)
		if len(a.Nodes) == 0 && ready == a.Found {
			a.Outlook = RoomOnNodes
			a.Reason = ReasonNodesReady
		}
	}
	return a
}

// placeUnit places pod sets that belong together. If there is no capacity, it sets the reason and returns false.
func (p *placer) placeUnit(unit []*PodSet) bool {
	s := p.stock
	domain := p.takeRoom(unit)
	before := total(s.nodes)
	var used []*Hint
	for _, set := range unit {
		if p.onNodes[set.Name] == set.Count {
			continue
		}
		fresh := s.fresh(s.matching(set))
		p.a.Lacking = append(p.a.Lacking, set)
		p.a.Hints = append(p.a.Hints, fresh...)
		if refusal, refused := p.refuse(set); refused {
			p.fail(set, refusal.Reason, refusal.Text)
			p.a.Outlook = refusal.Outlook
			return false
		}
		p.a.OneByOne = p.a.OneByOne || !slices.ContainsFunc(fresh, func(h *Hint) bool { return s.together(set, h) })
		able := slices.DeleteFunc(fresh, func(h *Hint) bool {
			return !s.permits(set, h) || (!s.hopeful && doubt(s, set, h) != "") ||
				slices.ContainsFunc(domain, func(r capacity.Requirement) bool { return !h.Template.CouldMeet(r) })
		})
		// The sets of a gang stay on one offering if they can.
		slices.SortStableFunc(able, func(a, b *Hint) int { return podneeds.CompareBools(slices.Contains(used, b), slices.Contains(used, a)) })
		if short := p.takeNodes(set, able); short != "" {
			p.fail(set, ReasonCapacityShort, Needs(set)+short+lateText(able))
			return false
		}
		used = append(used, p.used[set.Name]...)
	}
	if len(used) > 0 && unit[0].Gang() {
		p.doubt = cmp.Or(p.doubt, p.gangDoubt(unit, used, total(s.nodes)-before))
	}
	return true
}

// fail records the set for which there is no capacity.
func (p *placer) fail(set *PodSet, reason, text string) {
	p.a.Reason = reason
	p.a.Text = text
	p.a.Lacking = []*PodSet{set}
	p.a.Hints = p.stock.fresh(p.stock.matching(set))
}

// takeRoom takes free room for a unit. A gang gets room for only some of its pods if the stock is hopeful: the scheduler would not start
// them before the other nodes are there. The result is what new nodes have to meet to be in the domain of that room.
func (p *placer) takeRoom(unit []*PodSet) (domain []capacity.Requirement) {
	sets := p.stock.w.ForRoom(unit)
	free := p.free
	if unit[0].Gang() {
		if all := free.Place(sets); all.Complete() {
			p.a.Room = append(p.a.Room, all)
			p.a.Found += all.Placed
			for _, set := range unit {
				p.onNodes[set.Name] = set.Count
			}
			return nil
		}
		if !p.stock.hopeful {
			return nil
		}
	}
	if key := TopologyKey(unit); key != "" {
		in := func(value string) capacity.Requirement {
			return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}}
		}
		hints := p.stock.fresh(p.stock.matching(unit[0]))
		value, nodes, found := free.BestDomain(key, sets, func(value string) bool {
			return slices.ContainsFunc(hints, func(h *Hint) bool { return p.stock.room(unit[0], h) > 0 && h.Template.CouldMeet(in(value)) })
		})
		free = nodes
		if found {
			domain = append(domain, in(value))
		}
	}
	for i, part := range free.Parts(sets) {
		p.a.Room = append(p.a.Room, part)
		p.a.Found += part.Placed
		p.onNodes[unit[i].Name] = part.Placed
	}
	return domain
}

// takeNodes takes nodes for the pods of the set that have no free room. If the hints have too few, it takes nothing and says so.
func (p *placer) takeNodes(set *PodSet, able []*Hint) (short string) {
	s := p.stock
	usable := slices.DeleteFunc(slices.Clone(able), func(h *Hint) bool { return !s.usable(h) })
	wanted := int64(set.Count - p.onNodes[set.Name])
	sources, have := s.bestOrder(set, usable, wanted)
	if set.Gang() && !s.launched {
		// All members use one offering, as provisioning is atomic only within an offering.
		sources = slices.DeleteFunc(slices.Clone(usable), func(h *Hint) bool { return s.room(set, h) < wanted })
		have = 0
		for _, h := range usable {
			have = max(have, s.room(set, h))
		}
	}
	switch {
	case len(able) == 0:
		return "no matching offering has nodes where its other pods have room"
	case len(usable) == 0 && able[0].Availability == fleetv1alpha1.AvailabilityNone: // no minAvailability accepts that
		return p.roomText(set, s.stockText(set, 0, able))
	case len(usable) == 0:
		return p.roomText(set, fmt.Sprintf("a launch is too uncertain: the availability of %s is %s, and the check's minAvailability is %s",
			able[0].Name, able[0].Availability, s.w.Config.MinAvailability))
	case have < wanted:
		return p.roomText(set, s.stockText(set, have, able))
	}
	for _, h := range sources {
		if n := min(wanted, s.room(set, h)); n > 0 {
			s.take(set, h, int32(n))
			p.used[set.Name] = append(p.used[set.Name], h)
			wanted -= n
			p.doubt = cmp.Or(p.doubt, doubt(s, set, h))
		}
	}
	return ""
}

// TopologyKey returns the label whose value all pods of a unit have to share; empty if there is none.
func TopologyKey(unit []*PodSet) (key string) {
	for _, set := range unit {
		if set.Gang() {
			key = cmp.Or(key, set.Profile.Group.TopologyKey)
		}
	}
	return key
}

func total(nodes map[string]int32) (sum int32) {
	for _, n := range nodes {
		sum += n
	}
	return sum
}
