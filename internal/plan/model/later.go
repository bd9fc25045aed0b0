package model

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The cheapest node for one pod is small, and often has cores without memory or the reverse. A price for the shape of the whole node does not lower
// the bill further than the worth of its room does. No node is launched for room alone, and no pod is evicted to gain room.

// A node stays longer than the pods for which it was launched. While the demand grows, its free room is therefore worth something: it saves a
// later launch. Launches and savings both compare nodes by their cost less that worth, so that neither undoes the other.

// mostGrowth bounds the later pods, as a part of those that there are.
const mostGrowth = 0.5

// RestingNeed is a need that the plan leaves out, as its pods stay where they are.
type RestingNeed struct {
	*podneeds.Need
	*Footprint
}

// laterPods are the pods that Problem.Growth may add to a class of nodes. Each is the mean of the pods that may run there: the needs
// that grow next are rarely those that grew last.
type laterPods struct {
	request Vector
	price   float64
	// most is how many may come. Any number up to it is equally likely.
	most float64
}

type classInTier struct {
	*Class
	tier int
}

// usesAnyRoom reports whether further pods of a need take free room of any size, and need nothing but cores, memory and disk.
func usesAnyRoom(n *podneeds.Need) bool {
	byHost := func(s podneeds.Spread) bool {
		return s.TopologyKey == HostnameKey && s.WhenUnsatisfiable == corev1.DoNotSchedule
	}
	return !slices.ContainsFunc(n.Profile.Spread, byHost) && len(n.Profile.AntiAffinity)+len(n.Profile.Joins) == 0 && n.Profile.Group == nil && n.Headroom == 0 && isOrdinary(n)
}

func isOrdinary(n *podneeds.Need) bool {
	for name, amount := range n.Profile.Resources {
		if amount > 0 && !slices.Contains(ordinaryResources, name) {
			return false
		}
	}
	return true
}

var ordinaryResources = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage, corev1.ResourcePods}

// laterOn returns the later pods for a host. A node with accelerators in use gets none, as they would keep it afterwards.
func (p *Problem) laterOn(h *Host) laterPods {
	if len(p.Growth) == 0 || h.Pool == nil || h.Prepaid || h.Has(func(d *Demand) bool { return !isOrdinary(&d.Need) }) {
		return laterPods{}
	}
	nodes := classInTier{Class: h.Pool.Shape.Class, tier: h.Pool.MachineTier}
	if _, known := p.later[nodes]; !known {
		p.later[nodes] = p.expectOn(nodes)
	}
	return p.later[nodes]
}

func (p *Problem) expectOn(nodes classInTier) laterPods {
	var pods, worth, growth float64
	requests := make([]float64, len(p.Space.Names))
	add := func(n *podneeds.Need, f *Footprint) {
		price := f.priceIn(nodes.tier)
		if price == 0 || !usesAnyRoom(n) || !n.Profile.MatchesLabels(nodes.Labels) || !podneeds.Tolerates(n.Profile.Tolerations, nodes.Taints) {
			return
		}
		pods += float64(n.Count)
		worth += float64(n.Count) * price
		growth += p.Growth[n.ID] * price
		for i, amount := range f.Request {
			requests[i] += float64(n.Count) * float64(amount)
		}
	}
	for _, d := range p.Demands {
		add(&d.Need, &d.Footprint)
	}
	for _, n := range p.RestingNeeds {
		add(n.Need, n.Footprint)
	}
	if growth <= 0 || worth <= 0 {
		return laterPods{}
	}
	part := min(growth/worth, mostGrowth)
	later := laterPods{price: worth / pods, most: part * pods}
	for _, amount := range requests {
		later.request = append(later.request, int64(amount/pods))
	}
	return later
}

// fitting returns how many of the pods fit into some room; 0 if not even one does.
func (l laterPods) fitting(room Vector) float64 {
	pods := float64(ManyPods)
	for i, amount := range l.request {
		if amount > 0 {
			pods = min(pods, float64(room[i])/float64(amount))
		}
	}
	if pods < 1 {
		return 0
	}
	return pods
}

// using returns how many of some free places the pods take on average.
func (l laterPods) using(places float64) float64 {
	places = min(places, l.most)
	return places * (1 - places/l.most/2)
}

// Prospect says which of the later pods some nodes get.
type Prospect struct {
	// Share is their part of the pods that remain.
	Share float64
	// Elsewhere is how many go to other nodes first.
	Elsewhere float64
}

// AllLater is the prospect of getting all later pods.
var AllLater = Prospect{Share: 1}

// ProspectOf returns that of an added host; false if it gets no later pod. It shares them with the other added hosts. Pods that
// use any room get a node only if the machines are full. Others get one beside free room, which the later pods take first.
func (p *Placement) ProspectOf(h *Host) (Prospect, bool) {
	later := p.laterOn(h)
	prospect := Prospect{Share: 1 / float64(len(p.AddedHosts()))}
	if prospect.Share*later.most < 1 || !p.Spend(len(p.Machines)) {
		return prospect, false
	}
	if h.Has(func(d *Demand) bool { return usesAnyRoom(&d.Need) }) {
		return prospect, true
	}
	for _, other := range p.Hosts[:len(p.Machines)] {
		if !other.Reclaiming() && !other.Unschedulable() && other.Shape.AcceptsPods(h.Loads[0].Demand) {
			prospect.Elsewhere += math.Floor(later.fitting(other.Free))
		}
	}
	return prospect, prospect.Elsewhere < later.most
}

// RoomWorth returns what the free room of the hosts is worth per hour. It is less than their cost.
func (p *Problem) RoomWorth(prospect Prospect, hosts ...*Host) (worth float64) {
	places := prospect.Share * prospect.Elsewhere
	for _, h := range hosts {
		later := p.laterOn(h)
		later.most *= prospect.Share
		if later.most < 1 {
			continue
		}
		price := min(later.price, h.Cost/max(1, later.fitting(h.Shape.Room)))
		own := later.fitting(h.FreeWithSpareRoom())
		worth += price * (later.using(places+own) - later.using(places))
		places += own
	}
	return worth
}

// RoomForLater returns the part of a host's free room that later pods may take.
func (p *Problem) RoomForLater(prospect Prospect, h *Host) (room Vector) {
	later := p.laterOn(h)
	pods := int64(min(later.fitting(h.Free), prospect.Share*later.most))
	for _, amount := range later.request {
		room = append(room, pods*amount)
	}
	return room
}
