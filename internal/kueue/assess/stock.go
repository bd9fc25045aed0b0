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

// stock is a trial: what is left of the hints while one workload is placed on them. It takes nothing from the ledger.
type stock struct {
	world World
	w     *Workload
	hints []*Hint
	// left has the nodes of each hint that was looked at: first those with pods of this workload and free room, then the empty ones.
	left map[string][]alike
	// nodes is how many nodes this workload takes, by hint.
	nodes map[string]int32
	// shared returns the result of readLimits. budget is what the trial leaves of the limits; nil until it takes a node that has one.
	shared func() sharedLimits
	budget limits.Budget
	// own are the nodes that were promised to the workload, whatever the counts are now.
	own ledger.Stock
	// hopeful: nodes count that only a launch can show to exist.
	hopeful bool
	// launched: the workload has a launch, which may have lowered counts and availabilities itself.
	launched bool
}

// alike is a number of nodes with the same free room.
type alike struct {
	node      *fit.Node
	count     int32
	untouched bool
}

func newStock(w *Workload, world World) *stock {
	s := &stock{world: world, w: w, left: map[string][]alike{}, nodes: map[string]int32{}}
	s.shared = sync.OnceValue(s.readLimits)
	for i := range world.Hints {
		s.hints = append(s.hints, &world.Hints[i])
	}
	// Sort by availability, then by cost.
	slices.SortFunc(s.hints, func(a, b *Hint) int {
		return cmp.Or(
			cmp.Compare(slices.Index(confidence, a.Availability), slices.Index(confidence, b.Availability)),
			cmp.Compare(a.Cost, b.Cost), cmp.Compare(a.Name, b.Name),
		)
	})
	return s
}

// untouched returns a trial that has taken nothing yet.
func (s *stock) untouched() *stock {
	out := *s
	out.left = map[string][]alike{}
	out.nodes = map[string]int32{}
	out.budget = nil
	return &out
}

// nodesOf returns what is left of a hint.
func (s *stock) nodesOf(h *Hint) []alike {
	if s.left[h.Name] == nil {
		count := h.Count
		switch {
		case s.reserved(h):
			count = math.MaxInt32
		case s.world.Taken.Closed(h.Name, s.w.StrictQueue):
			count = 0
		case s.hopeful:
			count = h.most()
		}
		s.left[h.Name] = []alike{{node: h.Node(), count: max(s.own[h.Name], count-s.promised(h)), untouched: true}}
	}
	return s.left[h.Name]
}

// promised returns how many nodes of the hint other workloads count on.
func (s *stock) promised(h *Hint) int32 {
	n := int64(s.world.Taken.Taken(h.Name, s.w.Key))
	if s.world.wary {
		n += s.world.Taken.InDoubt(h.Name)
	}
	return int32(min(n, math.MaxInt32/2))
}

// reserved reports whether the dispatcher may have reserved nodes of the hint for the workload. The count says nothing about those.
func (s *stock) reserved(h *Hint) bool {
	return s.hopeful && s.w.Dispatched && h.Stock != fleetv1alpha1.StockUnknown
}

// usable reports whether the availability of the hint is high enough. That of an unknown stock is never high: the launch tests it.
func (s *stock) usable(h *Hint) bool {
	if s.launched || h.Stock == fleetv1alpha1.StockUnknown {
		return s.reserved(h) || reaches(h.Availability, fleetv1alpha1.AvailabilityLow)
	}
	return s.reserved(h) || reaches(h.Availability, s.w.Config.MinAvailability)
}

// matching returns the hints with nodes on which the pods could run, whatever their size.
func (s *stock) matching(set *PodSet) []*Hint {
	var out []*Hint
	tolerations := slices.Concat(set.Profile.Tolerations, set.Extra)
	for _, h := range s.hints {
		if meets(&h.Template, &set.Profile) && podneeds.Tolerates(tolerations, h.Template.Taints) {
			out = append(out, h)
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

func (s *stock) fresh(hints []*Hint) []*Hint {
	var out []*Hint
	for _, h := range hints {
		if h.Fresh(s.world.Now, s.w.Config.StaleAfter.Duration) {
			out = append(out, h)
		}
	}
	return out
}

// newest describes when the hints were last confirmed.
func (s *stock) newest(hints []*Hint) string {
	var last time.Time
	for _, h := range hints {
		if h.Observed.After(last) {
			last = h.Observed
		}
	}
	if last.IsZero() {
		return ""
	}
	return " since " + last.UTC().Format(time.RFC3339)
}

// room returns how many pods of the set fit on the nodes of the hints. Hints that share a limit each count all of it.
func (s *stock) room(set *PodSet, hints ...*Hint) (total int64) {
	pod := set.OnHint()
	for _, h := range hints {
		var n int64
		for _, a := range s.nodesOf(h) {
			each, _ := a.node.Fits(pod)
			if a.untouched {
				allowed, _ := s.allowed(h)
				a.count = min(a.count, allowed)
			}
			n += int64(a.count) * int64(each)
		}
		for _, a := range pod.AntiAffinity {
			if _, shared := h.Template.Labels[a.TopologyKey]; shared && a.TopologyKey != corev1.LabelHostname {
				n = min(n, 1) // all nodes of the hint are in one domain
			}
		}
		total += min(n, math.MaxInt32)
	}
	return total
}

// take places pods on the hint's nodes, which have enough room.
func (s *stock) take(set *PodSet, h *Hint, pods int32) {
	pod := set.OnHint()
	var left []alike
	for _, a := range s.nodesOf(h) {
		each, _ := a.node.Fits(pod)
		for each > 0 && pods > 0 && a.count > 0 {
			onEach := min(each, pods)
			full := min(a.count, pods/onEach)
			node := fit.Together([]fit.Node{*a.node})[0]
			node.Take(pod, onEach)
			left = append(left, alike{node: node, count: full})
			pods -= full * onEach
			a.count -= full
			if a.untouched {
				s.open(h, full)
			}
		}
		left = append(left, a)
	}
	s.left[h.Name] = left
}

// maxOpened bounds how many equal new nodes of one workload others may share.
const maxOpened = 64

// opened returns the new nodes on which the trial has placed pods, by hint. It skips hints with an unknown stock, as these have no limit.
func (s *stock) opened() map[string][]*fit.Node {
	out := map[string][]*fit.Node{}
	for _, h := range s.hints {
		for _, a := range s.left[h.Name] {
			if a.untouched || h.Stock == fleetv1alpha1.StockUnknown {
				continue
			}
			for range min(a.count, maxOpened) {
				node := fit.Together([]fit.Node{*a.node})[0]
				node.Taints = h.Template.Taints
				out[h.Name] = append(out[h.Name], node)
			}
		}
	}
	return out
}

func roomOnReady(pods int32) string {
	return "Ready nodes have room for " + describe.Count(pods, "pod")
}

// promiseMessage describes the nodes that were taken, and the room for so many pods on Ready nodes and on the new nodes of others.
func (s *stock) promiseMessage(ready, sharing int32) string {
	var parts []string
	if len(s.nodes) > 0 {
		parts = append(parts, s.availableNodes())
	}
	if ready > 0 {
		parts = append(parts, roomOnReady(ready))
	}
	if sharing > 0 {
		parts = append(parts, "the new nodes of other workloads have room for "+describe.Count(sharing, "pod"))
	}
	return strings.Join(parts, "; ")
}

func (s *stock) availableNodes() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		i := slices.IndexFunc(s.hints, func(h *Hint) bool { return h.Name == name })
		part := fmt.Sprintf("%d × %s", s.nodes[name], name)
		if ready := s.hints[i].Ready; ready > 0 {
			part += " (Ready in about " + ready.String() + ")"
		}
		parts = append(parts, part)
	}
	return "nodes are available: " + strings.Join(parts, ", ")
}
