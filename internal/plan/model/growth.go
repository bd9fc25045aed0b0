package model

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A node runs longer than the pods for which it was launched. While the demand grows, its free room therefore has a value: it avoids a later launch.
// Launches and consolidations both compare nodes by their cost minus that value, so that neither undoes the other. No node is launched for free room
// alone, and no pod is evicted to gain room.
//
// Without this, a single pod would get the cheapest node, which is small and often has cores without memory or the reverse. A separate price for the
// ratio of a node's resources does not lower the bill any further.

// maxGrowth bounds the expected pods, as a fraction of the existing ones.
const maxGrowth = 0.5

// UnchangedNeed is a need that the plan leaves out, as its pods stay where they are.
type UnchangedNeed struct {
	*podneeds.Need
	*Footprint
}

// expectedGrowth describes the pods that Problem.Growth may add to a class of nodes. Each counts as the mean of the pods that may run there, because
// the needs that grow next are rarely those that grew last.
type expectedGrowth struct {
	request Vector
	price   float64
	// maxPods is how many pods may come. Any number up to it is equally likely.
	maxPods float64
}

type classInTier struct {
	*Class
	tier int
}

// usesAnyRoom reports whether further pods of a need take free room of any size, and need nothing but cores, memory and disk.
func usesAnyRoom(n *podneeds.Need, f *Footprint) bool {
	byNode := func(s podneeds.Spread) bool {
		return s.TopologyKey == HostnameKey && s.WhenUnsatisfiable == corev1.DoNotSchedule
	}
	dependsOnOtherPods := slices.ContainsFunc(n.Profile.Spread, byNode) || len(n.Profile.AntiAffinity)+len(n.Profile.Joins) > 0 || n.Profile.Group != nil
	return !dependsOnOtherPods && n.Headroom == 0 && f.ordinary
}

// isOrdinary returns Footprint.ordinary. request is the need's request in this space.
func (s *ResourceSpace) isOrdinary(n *podneeds.Need, request Vector) bool {
	if request[UnofferedIndex] > 0 { // only the profile has the names of such resources
		for name, amount := range n.Profile.Resources {
			if amount > 0 && !slices.Contains(ordinaryResources, name) {
				return false
			}
		}
		return true
	}
	for i, amount := range request {
		if amount > 0 && !slices.Contains(ordinaryResources, s.Names[i]) {
			return false
		}
	}
	return true
}

var ordinaryResources = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage, corev1.ResourcePods}

// growthOn returns the expected pods for a node. A node with accelerators in use gets none, because ordinary pods would keep it running afterwards.
func (p *Problem) growthOn(node *Node) expectedGrowth {
	if len(p.Growth) == 0 || node.Pool == nil || node.Prepaid || node.HasNeed(func(need *Need) bool { return !need.ordinary }) {
		return expectedGrowth{}
	}
	nodes := classInTier{Class: node.Pool.Shape.Class, tier: node.Pool.MachineTier}
	if _, known := p.growthByClass[nodes]; !known {
		p.growthByClass[nodes] = p.estimateGrowth(nodes)
	}
	return p.growthByClass[nodes]
}

func (p *Problem) estimateGrowth(nodes classInTier) expectedGrowth {
	var pods, totalCost, growthCost float64
	requests := make([]float64, len(p.Space.Names))
	add := func(n *podneeds.Need, f *Footprint) {
		price := f.minCostIn(nodes.tier)
		if price == 0 || !usesAnyRoom(n, f) || !n.Profile.MatchesLabels(nodes.Labels) || !podneeds.Tolerates(n.Profile.Tolerations, nodes.Taints) {
			return
		}
		pods += float64(n.Count)
		totalCost += float64(n.Count) * price
		growthCost += p.Growth[n.ID] * price
		for i, amount := range f.Request {
			requests[i] += float64(n.Count) * float64(amount)
		}
	}
	for _, need := range p.Needs {
		add(&need.Need, &need.Footprint)
	}
	for _, n := range p.UnchangedNeeds {
		add(n.Need, n.Footprint)
	}
	if growthCost <= 0 || totalCost <= 0 {
		return expectedGrowth{}
	}
	fraction := min(growthCost/totalCost, maxGrowth)
	expected := expectedGrowth{price: totalCost / pods, maxPods: fraction * pods}
	for _, amount := range requests {
		expected.request = append(expected.request, int64(amount/pods))
	}
	return expected
}

// fitting returns how many of the pods fit into some room; 0 if not even one does.
func (g expectedGrowth) fitting(room Vector) float64 {
	pods := float64(ManyPods)
	for i, amount := range g.request {
		if amount > 0 {
			pods = min(pods, float64(room[i])/float64(amount))
		}
	}
	if pods < 1 {
		return 0
	}
	return pods
}

// expectedUse returns how many of some free places the pods take on average.
func (g expectedGrowth) expectedUse(places float64) float64 {
	places = min(places, g.maxPods)
	return places * (1 - places/g.maxPods/2)
}

// GrowthShare says how many of the expected pods some nodes get.
type GrowthShare struct {
	// Fraction is their part of the pods that other nodes do not take first.
	Fraction float64
	// Elsewhere is how many go to other nodes first.
	Elsewhere float64
}

// AllGrowth is the share of nodes that get all expected pods.
var AllGrowth = GrowthShare{Fraction: 1}

// GrowthShareOf returns the share of a new node, or false if the node gets no expected pod. All new nodes get equal fractions. If the node's pods can
// use any room, the machines must be full. Otherwise the machines may have free room, which the expected pods take first.
func (p *Placement) GrowthShareOf(node *Node) (GrowthShare, bool) {
	expected := p.growthOn(node)
	share := GrowthShare{Fraction: 1 / float64(len(p.NewNodes()))}
	if share.Fraction*expected.maxPods < 1 || !p.Spend(len(p.Machines)) {
		return share, false
	}
	if node.HasNeed(func(need *Need) bool { return usesAnyRoom(&need.Need, &need.Footprint) }) {
		return share, true
	}
	for _, other := range p.Nodes[:len(p.Machines)] {
		if !other.Reclaiming() && !other.Unschedulable() && other.Shape.AcceptsPods(node.PodCounts[0].Need) {
			share.Elsewhere += math.Floor(expected.fitting(other.Free))
		}
	}
	return share, share.Elsewhere < expected.maxPods
}

// FreeRoomValue returns the hourly value of the nodes' free room for expected pods. It is less than the cost of the nodes.
func (p *Problem) FreeRoomValue(share GrowthShare, nodes ...*Node) (value float64) {
	places := share.Fraction * share.Elsewhere
	for _, node := range nodes {
		expected := p.growthOn(node)
		expected.maxPods *= share.Fraction
		if expected.maxPods < 1 {
			continue
		}
		price := min(expected.price, node.Cost/max(1, expected.fitting(node.Shape.Room)))
		own := expected.fitting(node.FreeWithSpareRoom())
		value += price * (expected.expectedUse(places+own) - expected.expectedUse(places))
		places += own
	}
	return value
}

// RoomForGrowth returns the part of a node's free room that expected pods may take.
func (p *Problem) RoomForGrowth(share GrowthShare, node *Node) (room Vector) {
	expected := p.growthOn(node)
	pods := int64(min(expected.fitting(node.Free), share.Fraction*expected.maxPods))
	for _, amount := range expected.request {
		room = append(room, pods*amount)
	}
	return room
}
