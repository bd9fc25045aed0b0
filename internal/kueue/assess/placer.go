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
	stock      *stock
	free       *nodefit.Room
	assessment Result
	// onNodes is how many pods have free room, and used has the offerings for the other pods. Both are by pod set.
	onNodes map[string]int32
	used    map[string][]*Offering
	// uncertainty is the first reason why the nodes are not certain.
	uncertainty string
}

// tryPlacing places the workload of the stock, and leaves the room as it was. If the stock is optimistic, the outlook is at best LaunchFirst.
// Otherwise only certain nodes count.
func tryPlacing(s *stock, free *nodefit.Room) Result {
	var first *placer
	for _, order := range nodefit.Orders(hardestFirst(s.w.ConcernedSets())) {
		p := &placer{stock: s.emptyCopy(), free: free, onNodes: map[string]int32{}, used: map[string][]*Offering{}}
		if p.place(order) {
			return p.result()
		}
		first = cmp.Or(first, p)
		if p.assessment.Lacking[0] == order[0] {
			break // it does not fit even alone
		}
	}
	return first.assessment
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
		lack := p.assessment
		if p.placeUnit(unit) || p.assessment.Outlook != Never || lack.Outlook == Never {
			lack.Room = p.assessment.Room
			lack.Found = p.assessment.Found
			p.assessment = lack
		}
	}
	nodefit.GiveBackAll(p.assessment.Room)
	p.assessment.Nodes = p.stock.nodes
	p.assessment.stock = p.stock
	p.assessment.priority = p.stock.w.PodPriority
	return fits
}

// result returns the assessment of a workload that fits.
func (p *placer) result() Result {
	s := p.stock
	a := p.assessment
	a.Updates = updates(s.w, s.world, p.used, a.Room)
	if guessesDevices(a.Room) {
		p.uncertainty = cmp.Or(p.uncertainty, "the devices of its new nodes are unknown")
	}
	if slices.ContainsFunc(s.w.ConcernedSets(), func(set *PodSet) bool { return set.Spread != nil }) {
		p.uncertainty = cmp.Or(p.uncertainty, "the counts do not show whether its pods can be spread")
	}
	switch {
	case s.optimistic:
		a.Outlook = LaunchFirst
		a.Reason = ReasonProvisioning
		a.Text = s.w.NeedsText() + "its nodes are launched first"
		if p.uncertainty != "" {
			a.Text += ", as " + p.uncertainty
		}
	case p.uncertainty == "":
		ready := s.world.Taken.OnReady(a.Room)
		a.Outlook = CertainStock
		a.Reason = ReasonCapacityPromised
		a.Text = s.reservationMessage(ready, a.Found-ready)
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
	var used []*Offering
	for _, set := range unit {
		if p.onNodes[set.Name] == set.Count {
			continue
		}
		fresh := s.fresh(s.matching(set))
		p.assessment.Lacking = append(p.assessment.Lacking, set)
		p.assessment.Offerings = append(p.assessment.Offerings, fresh...)
		if refusal, refused := p.refuse(set); refused {
			p.fail(set, refusal.Reason, refusal.Text)
			p.assessment.Outlook = refusal.Outlook
			return false
		}
		p.assessment.OneByOne = p.assessment.OneByOne || !slices.ContainsFunc(fresh, func(o *Offering) bool { return s.providesAtOnce(set, o) })
		eligible := slices.DeleteFunc(fresh, func(o *Offering) bool {
			if !s.permits(set, o) {
				return true
			}
			if !s.optimistic && whyUncertain(s, set, o) != "" {
				return true
			}
			return slices.ContainsFunc(domain, func(r capacity.Requirement) bool { return !o.Template.CouldMeet(r) })
		})
		// The sets of a gang stay on one offering if they can.
		slices.SortStableFunc(eligible, func(a, b *Offering) int {
			return podneeds.CompareBools(slices.Contains(used, b), slices.Contains(used, a))
		})
		if shortage := p.takeNodes(set, eligible); shortage != "" {
			p.fail(set, ReasonCapacityShort, NeedsText(set)+shortage+lateText(eligible))
			return false
		}
		used = append(used, p.used[set.Name]...)
	}
	if len(used) > 0 && unit[0].Gang() {
		p.uncertainty = cmp.Or(p.uncertainty, p.whyGangUncertain(unit, used, total(s.nodes)-before))
	}
	return true
}

// fail records the set for which there is no capacity.
func (p *placer) fail(set *PodSet, reason, text string) {
	p.assessment.Reason = reason
	p.assessment.Text = text
	p.assessment.Lacking = []*PodSet{set}
	p.assessment.Offerings = p.stock.fresh(p.stock.matching(set))
}

// takeRoom takes free room for a unit. A gang gets room for only some of its pods only if the stock is optimistic, as the scheduler does not
// start these pods before the other nodes exist. takeRoom returns the requirements that put new nodes into the domain of that room.
func (p *placer) takeRoom(unit []*PodSet) (domain []capacity.Requirement) {
	sets := p.stock.w.ForRoom(unit)
	free := p.free
	if unit[0].Gang() {
		if all := free.Place(sets); all.Complete() {
			p.assessment.Room = append(p.assessment.Room, all)
			p.assessment.Found += all.Placed
			for _, set := range unit {
				p.onNodes[set.Name] = set.Count
			}
			return nil
		}
		if !p.stock.optimistic {
			return nil
		}
	}
	if key := TopologyKey(unit); key != "" {
		in := func(value string) capacity.Requirement {
			return capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}}
		}
		offerings := p.stock.fresh(p.stock.matching(unit[0]))
		value, nodes, found := free.BestDomain(key, sets, func(value string) bool {
			return slices.ContainsFunc(offerings, func(o *Offering) bool { return p.stock.room(unit[0], o) > 0 && o.Template.CouldMeet(in(value)) })
		})
		free = nodes
		if found {
			domain = append(domain, in(value))
		}
	}
	for i, part := range free.Parts(sets) {
		p.assessment.Room = append(p.assessment.Room, part)
		p.assessment.Found += part.Placed
		p.onNodes[unit[i].Name] = part.Placed
	}
	return domain
}

// takeNodes takes nodes for the pods of the set that have no free room. If the offerings have too few, it takes nothing and reports the shortage.
func (p *placer) takeNodes(set *PodSet, eligible []*Offering) (shortage string) {
	s := p.stock
	usable := slices.DeleteFunc(slices.Clone(eligible), func(o *Offering) bool { return !s.usable(o) })
	wanted := int64(set.Count - p.onNodes[set.Name])
	sources, have := s.bestOrder(set, usable, wanted)
	if set.Gang() && !s.launched {
		// All members use one offering, as provisioning is atomic only within an offering.
		sources = slices.DeleteFunc(slices.Clone(usable), func(o *Offering) bool { return s.room(set, o) < wanted })
		have = 0
		for _, o := range usable {
			have = max(have, s.room(set, o))
		}
	}
	switch {
	case len(eligible) == 0:
		return "no matching offering has nodes where its other pods fit"
	case len(usable) == 0 && eligible[0].Availability == fleetv1alpha1.AvailabilityNone: // no minAvailability accepts that
		return p.roomText(set, s.stockText(set, 0, eligible))
	case len(usable) == 0:
		return p.roomText(set, fmt.Sprintf("a launch is too uncertain: the availability of %s is %s, and the check's minAvailability is %s",
			eligible[0].Name, eligible[0].Availability, s.w.Config.MinAvailability))
	case have < wanted:
		return p.roomText(set, s.stockText(set, have, eligible))
	}
	for _, o := range sources {
		if n := min(wanted, s.room(set, o)); n > 0 {
			s.take(set, o, int32(n))
			p.used[set.Name] = append(p.used[set.Name], o)
			wanted -= n
			p.uncertainty = cmp.Or(p.uncertainty, whyUncertain(s, set, o))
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
