package assess

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/limits"
)

// stock is a trial placement of one workload on the offerings. It tracks what is left of them, and takes nothing from the ledger.
type stock struct {
	world     World
	w         *Workload
	offerings []*Offering
	// left has the nodes of each offering that was looked at: first those with pods of this workload and free room, then the empty ones.
	left map[string][]equalNodes
	// nodes is how many nodes this workload takes, by offering.
	nodes map[string]int32
	// shared returns the result of readLimits. budget is what the trial leaves of the limits; nil until it takes a node that has one.
	shared func() sharedLimits
	budget limits.Budget
	// ownReservation has the nodes that are reserved for the workload, whatever the counts are now.
	ownReservation ledger.Stock
	// optimistic is true if nodes count even though only a launch can show that they exist.
	optimistic bool
	// launched: the workload has a launch, which may have lowered counts and availabilities itself.
	launched bool
}

// equalNodes is a number of nodes with the same free room.
type equalNodes struct {
	node  *fit.Node
	count int32
	empty bool
}

func newStock(w *Workload, world World) *stock {
	s := &stock{world: world, w: w, left: map[string][]equalNodes{}, nodes: map[string]int32{}}
	s.shared = sync.OnceValue(s.readLimits)
	for i := range world.Offerings {
		s.offerings = append(s.offerings, &world.Offerings[i])
	}
	// Sort by availability, then by cost.
	slices.SortFunc(s.offerings, func(a, b *Offering) int {
		return cmp.Or(
			cmp.Compare(slices.Index(availabilityOrder, a.Availability), slices.Index(availabilityOrder, b.Availability)),
			cmp.Compare(a.Cost, b.Cost), cmp.Compare(a.Name, b.Name),
		)
	})
	return s
}

// emptyCopy returns a trial that has taken nothing yet.
func (s *stock) emptyCopy() *stock {
	out := *s
	out.left = map[string][]equalNodes{}
	out.nodes = map[string]int32{}
	out.budget = nil
	return &out
}

// nodesOf returns what is left of an offering.
func (s *stock) nodesOf(o *Offering) []equalNodes {
	if s.left[o.Name] == nil {
		count := o.Count
		switch {
		case s.reservedByDispatcher(o):
			count = math.MaxInt32
		case s.world.Taken.Blocked(o.Name, s.w.StrictQueue):
			count = 0
		case s.optimistic:
			count = o.maxCount()
		}
		s.left[o.Name] = []equalNodes{{node: o.Node(), count: max(s.ownReservation[o.Name], count-s.takenByOthers(o)), empty: true}}
	}
	return s.left[o.Name]
}

// takenByOthers returns how many nodes of the offering other workloads have reserved or assumed.
func (s *stock) takenByOthers(o *Offering) int32 {
	n := int64(s.world.Taken.Taken(o.Name, s.w.Key))
	if s.world.excludeUnconfirmed {
		n += s.world.Taken.Unconfirmed(o.Name)
	}
	return int32(min(n, math.MaxInt32/2))
}

// reservedByDispatcher reports whether the dispatcher may have reserved nodes of the offering for the workload. The count says nothing about those.
func (s *stock) reservedByDispatcher(o *Offering) bool {
	return s.optimistic && s.w.Dispatched && o.Stock != fleetv1alpha1.StockUnknown
}

// usable reports whether the availability of the offering is high enough. An unknown stock never has a high availability, so a launch has to test
// it.
func (s *stock) usable(o *Offering) bool {
	if s.launched || o.Stock == fleetv1alpha1.StockUnknown {
		return s.reservedByDispatcher(o) || reaches(o.Availability, fleetv1alpha1.AvailabilityLow)
	}
	return s.reservedByDispatcher(o) || reaches(o.Availability, s.w.Config.MinAvailability)
}

// matching returns the offerings with nodes on which the pods could run, whatever their size.
func (s *stock) matching(set *PodSet) []*Offering {
	var out []*Offering
	tolerations := slices.Concat(set.Profile.Tolerations, set.ExtraTolerations)
	for _, o := range s.offerings {
		if meets(&o.Template, &set.Profile) && podneeds.Tolerates(tolerations, o.Template.Taints) {
			out = append(out, o)
		}
	}
	return out
}

func meets(t *podneeds.Template, p *podneeds.Profile) bool {
	all := func(reqs []capacity.Requirement) bool {
		return !slices.ContainsFunc(reqs, func(r capacity.Requirement) bool { return !t.CouldMeet(r) })
	}
	return all(p.Requirements) || slices.ContainsFunc(p.Alternatives, all)
}

func (s *stock) fresh(offerings []*Offering) []*Offering {
	var out []*Offering
	for _, o := range offerings {
		if o.Fresh(s.world.Now, s.w.Config.StaleAfter.Duration) {
			out = append(out, o)
		}
	}
	return out
}

// lastConfirmedText describes when the offerings were last confirmed.
func (s *stock) lastConfirmedText(offerings []*Offering) string {
	var last time.Time
	for _, o := range offerings {
		if o.ObservedAt.After(last) {
			last = o.ObservedAt
		}
	}
	if last.IsZero() {
		return ""
	}
	return " since " + last.UTC().Format(time.RFC3339)
}

// room returns how many pods of the set fit on the nodes of the offerings. Offerings that share a limit each count all of it.
func (s *stock) room(set *PodSet, offerings ...*Offering) (total int64) {
	pod := set.OnOffering()
	for _, o := range offerings {
		var n int64
		for _, a := range s.nodesOf(o) {
			each, _ := a.node.Fits(pod)
			if a.empty {
				allowed, _ := s.allowed(o)
				a.count = min(a.count, allowed)
			}
			n += int64(a.count) * int64(each)
		}
		for _, a := range pod.AntiAffinity {
			if _, shared := o.Template.Labels[a.TopologyKey]; shared && a.TopologyKey != corev1.LabelHostname {
				n = min(n, 1) // all nodes of the offering are in one domain
			}
		}
		total += min(n, math.MaxInt32)
	}
	return total
}

// take places pods on the offering's nodes, which have enough room.
func (s *stock) take(set *PodSet, o *Offering, pods int32) {
	pod := set.OnOffering()
	var left []equalNodes
	for _, a := range s.nodesOf(o) {
		each, _ := a.node.Fits(pod)
		for each > 0 && pods > 0 && a.count > 0 {
			onEach := min(each, pods)
			full := min(a.count, pods/onEach)
			node := fit.Together([]fit.Node{*a.node})[0]
			node.Take(pod, onEach)
			left = append(left, equalNodes{node: node, count: full})
			pods -= full * onEach
			a.count -= full
			if a.empty {
				s.countNewNodes(o, full)
			}
		}
		left = append(left, a)
	}
	s.left[o.Name] = left
}

// maxSharedNodes bounds how many equal new nodes of one workload others may share.
const maxSharedNodes = 64

// newNodes returns the new nodes on which the trial has placed pods, by offering. It skips offerings with an unknown stock, as these have no limit.
func (s *stock) newNodes() map[string][]*fit.Node {
	out := map[string][]*fit.Node{}
	for _, o := range s.offerings {
		for _, a := range s.left[o.Name] {
			if a.empty || o.Stock == fleetv1alpha1.StockUnknown {
				continue
			}
			for range min(a.count, maxSharedNodes) {
				node := fit.Together([]fit.Node{*a.node})[0]
				node.Taints = o.Template.Taints
				out[o.Name] = append(out[o.Name], node)
			}
		}
	}
	return out
}

func readyRoomText(pods int32) string {
	return "Ready nodes have room for " + describe.Count(pods, "pod")
}

// reservationMessage describes the reserved capacity: the new nodes, the pods with room on Ready nodes, and the pods that share the new nodes of
// other workloads.
func (s *stock) reservationMessage(ready, sharing int32) string {
	var parts []string
	if len(s.nodes) > 0 {
		parts = append(parts, s.newNodesText())
	}
	if ready > 0 {
		parts = append(parts, readyRoomText(ready))
	}
	if sharing > 0 {
		parts = append(parts, "the new nodes of other workloads have room for "+describe.Count(sharing, "pod"))
	}
	return strings.Join(parts, "; ")
}

func (s *stock) newNodesText() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		i := slices.IndexFunc(s.offerings, func(o *Offering) bool { return o.Name == name })
		part := fmt.Sprintf("%d × %s", s.nodes[name], name)
		if ready := s.offerings[i].ProvisioningTime; ready > 0 {
			part += " (Ready in about " + ready.String() + ")"
		}
		parts = append(parts, part)
	}
	return "nodes are available: " + strings.Join(parts, ", ")
}
