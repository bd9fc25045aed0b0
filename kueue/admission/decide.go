package admission

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/backoff"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// Reasons of a Decision, for metrics and Events.
const (
	ReasonCapacityPromised = "CapacityPromised"
	ReasonNodesReady       = "NodesReady"
	ReasonAlreadyRunning   = "AlreadyRunning"
	ReasonNotConcerned     = "NotConcerned"
	ReasonHintsStaleOpen   = "HintsStaleFailOpen"
	ReasonHintsStale       = "HintsStale"
	ReasonNoOffering       = "NoOffering"
	ReasonCapacityShort    = "CapacityShort"
	ReasonNotAtomic        = "NotAtomic"
	ReasonProvisioning     = "Provisioning"
	ReasonPodTooLarge      = "PodTooLarge"
	ReasonTooManyPods      = "TooManyPods"
)

// Decision is the state of the check for one workload.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is the back-off of a Retry.
	RequeueAfter time.Duration
	// Nodes are the promised nodes by hint, for Ready in mode Hint.
	Nodes map[string]int32
	// Updates are what the pods need in addition to their flavors to run on these nodes.
	Updates []kueue.PodSetUpdate
}

// World is the state of the fleet for Decide.
type World struct {
	Hints []Hint
	// Shrunk is when a hint was last deleted; zero: never.
	Shrunk time.Time
	// Nodes are the existing nodes. They are used only to avoid a wrong rejection.
	Nodes []capacity.Template
	// Room is the free room on Ready nodes, without what others hold; nil: none.
	Room   *room.Room
	Ledger *Ledger
	Now    time.Time
	// Random returns numbers in [0, 1) for jitter.
	Random func() float64
}

// Decide returns the state of the check for a workload of mode Hint. It uses free room on Ready nodes first, then the hints.
// A Ready takes its room from world.Room. The caller has to record the promise before writing the state.
//
// A workload is Rejected only if a pod can never fit on a node of its flavor, or if the configuration rejects its gang.
// Otherwise it waits with its quota (Pending) until the configured timeout, and then releases the quota (Retry).
func Decide(w *Workload, world World) Decision {
	if d, done := trivial(w); done {
		return d
	}
	stock := newStock(w, world)
	d := stock.decide(w.concerned())
	if d.State != kueue.CheckStateReady {
		stock.giveBack()
	}
	return d
}

func (s *stock) decide(sets []*PodSet) Decision {
	w, world := s.w, s.world
	// Place gangs first, then large pods, as they have the fewest possible places.
	slices.SortStableFunc(sets, func(a, b *PodSet) int {
		_, x := dominant(a.Profile.Resources)
		_, y := dominant(b.Profile.Resources)
		return cmp.Or(capacity.CompareBools(b.Gang(), a.Gang()), cmp.Compare(y, x))
	})
	used := map[string][]*Hint{} // by pod set
	onNodes := map[string]int32{}
	open := false
	for _, set := range sets {
		onNodes[set.Name] = s.onNodes(set)
		if onNodes[set.Name] == set.Count {
			continue
		}
		matching := s.matching(set)
		fresh := s.fresh(matching)
		if len(fresh) == 0 && (len(matching) > 0 || len(s.fresh(s.hints)) == 0) {
			if w.Config.OnStale == fleetv1alpha1.StaleFailOpen {
				open = true
				continue
			}
			return wait(w, world, ReasonHintsStale, fmt.Sprintf("needs %s; hints are stale%s", asks(set), s.newest(matching)))
		}
		if len(fresh) == 0 {
			return wait(w, world, ReasonNoOffering, fmt.Sprintf("needs %s; no AvailableCapacity matches%s", asks(set), demanded(set)))
		}
		if d, refused := s.refuse(set, matching); refused {
			return d
		}
		var short string
		if used[set.Name], short = s.place(set, onNodes[set.Name], fresh); short != "" {
			return wait(w, world, ReasonCapacityShort, short)
		}
	}
	d := Decision{
		State: kueue.CheckStateReady, Reason: ReasonCapacityPromised, Nodes: s.nodes,
		Message: s.promiseMessage(onNodes), Updates: updates(w, used, onNodes),
	}
	switch {
	case open:
		d.Reason, d.Message = ReasonHintsStaleOpen, "admitted without checking capacity: hints are stale, and the check is configured to fail open"
	case len(s.nodes) == 0:
		d.Reason = ReasonNodesReady
	}
	return d
}

// refuse returns a decision if the matching hints can never have room for the pods: a pod is too large for any node, or a
// gang needs nodes at the same time and no hint provides that. Without a fresh hint this is unknown.
func (s *stock) refuse(set *PodSet, matching []*Hint) (d Decision, refused bool) {
	fresh := s.fresh(matching)
	if len(fresh) == 0 {
		return d, false
	}
	if proof := tooLarge(set, matching, fresh, s.world); proof != "" {
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonPodTooLarge, Message: proof}, true
	}
	if slices.ContainsFunc(fresh, func(h *Hint) bool { return s.together(set, h) }) {
		return d, false
	}
	message := fmt.Sprintf("needs %s at the same time; no matching offering supports atomic provisioning", asks(set))
	if s.w.Config.AtomicProvisioning == fleetv1alpha1.AtomicReject && s.world.hintsComplete() {
		return Decision{State: kueue.CheckStateRejected, Reason: ReasonNotAtomic, Message: message}, true
	}
	return wait(s.w, s.world, ReasonNotAtomic, message), true
}

// together reports whether the hint provides all nodes of the set at once, or the pods do not need that.
func (s *stock) together(set *PodSet, h *Hint) bool {
	if !set.Gang() || h.Atomic || s.w.Config.AtomicProvisioning == fleetv1alpha1.AtomicWaive {
		return true
	}
	onOne, _ := h.node().Fits(set.onHint())
	return onOne >= set.Count
}

// hintsDelay is how long the hints may be incomplete after one was created or deleted, as they are written one by one.
const hintsDelay = 10 * time.Second

// hintsCompleteAt returns when the hints are complete. Before that, workloads are not rejected.
func (w *World) hintsCompleteAt() time.Time {
	last := w.Shrunk
	for i := range w.Hints {
		if created := w.Hints[i].Created; created.After(last) {
			last = created
		}
	}
	return last.Add(hintsDelay)
}

func (w *World) hintsComplete() bool { return !w.hintsCompleteAt().After(w.Now) }

// trivial decides about workloads that need no capacity.
func trivial(w *Workload) (Decision, bool) {
	if w.Running {
		return Decision{State: kueue.CheckStateReady, Reason: ReasonAlreadyRunning,
			Message: "the workload was admitted before it met this check"}, true
	}
	if len(w.concerned()) > 0 {
		return Decision{}, false
	}
	return Decision{State: kueue.CheckStateReady, Reason: ReasonNotConcerned,
		Message: "no pod of the workload uses a flavor that this check is for"}, true
}

// pauseText precedes the pause in the message of a Retry.
const pauseText = "; queued again in "

// wait returns Pending, or Retry if the workload has held its quota for the timeout.
func wait(w *Workload, world World, reason, why string) Decision {
	timeout := w.Config.Timeout.Duration
	if held := world.Now.Sub(w.Reserved); held >= timeout {
		after := Backoff(w.Config, w.Retries, world.Random)
		message := why + pauseText + seconds(after)
		if timeout > 0 {
			message = fmt.Sprintf("%s; released its quota after %s%s%s", why, timeout, pauseText, seconds(after))
		}
		return Decision{State: kueue.CheckStateRetry, Reason: reason, Message: message, RequeueAfter: after}
	}
	return Decision{State: kueue.CheckStatePending, Reason: reason,
		Message: fmt.Sprintf("%s; next check in %s", why, seconds(w.Config.CheckPeriod.Duration))}
}

// Backoff returns the pause before a workload is queued again. It is doubled with each retry, up to the configured maximum,
// with a jitter of up to a fifth.
func Backoff(config fleetv1alpha1.CapacityCheckConfigSpec, retries int32, random func() float64) time.Duration {
	most := config.BackoffMax.Duration
	d := backoff.Doubled(config.BackoffBase.Duration, int(retries), most)
	jitter := time.Duration(0.2 * random() * float64(d))
	if d > most-jitter {
		d = most - jitter
	} else {
		d += jitter
	}
	return max(d.Round(time.Second), time.Second)
}

// tooLarge returns a message if a pod of the set can never run in its flavor, and otherwise an empty string. This is certain
// only if every matching hint is fresh and the hints are complete.
func tooLarge(set *PodSet, matching, fresh []*Hint, world World) string {
	if len(matching) != len(fresh) || !world.hintsComplete() {
		return ""
	}
	var largest *Hint
	var most capacity.Resources
	name, amount := dominant(set.Own)
	for _, h := range fresh {
		room := h.node().Free
		if set.Own.Fits(room) {
			return ""
		}
		if largest == nil || room[name] > most[name] {
			largest, most = h, room
		}
	}
	for _, n := range world.Nodes {
		if set.Profile.MatchesLabels(n.Labels) && set.Own.Fits(n.Allocatable) {
			return ""
		}
	}
	if lacking := set.Own.Lacking(most); len(lacking) > 0 && !slices.Contains(lacking, name) {
		name = lacking[0]
		amount = set.Own[name]
	}
	return fmt.Sprintf("can never run in flavor %s: a pod of set %s requests %s, and the largest available node, %s, has %s",
		set.Flavor, set.Name, quantity(name, amount), largest.Name, quantity(name, most[name]))
}

// stock is the remaining capacity while one workload is decided.
type stock struct {
	world World
	w     *Workload
	hints []*Hint
	// left has the nodes of each hint: first those with pods of this workload and free room, then the empty ones.
	left map[string][]alike
	// nodes is how many nodes this workload takes, by hint.
	nodes map[string]int32
	// taken is the room that this workload takes on existing nodes.
	taken []room.Placement
}

// alike is a number of nodes with the same free room.
type alike struct {
	node      *fit.Node
	count     int32
	untouched bool
}

func newStock(w *Workload, world World) *stock {
	s := &stock{world: world, w: w, left: map[string][]alike{}, nodes: map[string]int32{}}
	for i := range world.Hints {
		h := &world.Hints[i]
		s.hints = append(s.hints, h)
		s.left[h.Name] = []alike{{h.node(), max(0, h.Count-world.Ledger.Promised(h.Name, w.Key)), true}}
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

// onNodes takes room on Ready nodes for as many pods of the set as possible. For a gang it takes room for all pods or none.
func (s *stock) onNodes(set *PodSet) int32 {
	if s.world.Room == nil {
		return 0
	}
	p := s.world.Room.Fit(set.onNodes(s.w.Config.AtomicProvisioning))
	if set.Gang() && !p.Complete() {
		p.GiveBack()
		return 0
	}
	s.taken = append(s.taken, p)
	return p.Placed
}

func (s *stock) giveBack() {
	for i := range s.taken {
		s.taken[i].GiveBack()
	}
}

// matching returns the hints with nodes on which the pods could run, whatever their size.
func (s *stock) matching(set *PodSet) []*Hint {
	var out []*Hint
	for _, h := range s.hints {
		if meets(&h.Template, &set.Profile) &&
			(set.Selected || capacity.Tolerates(set.Profile.Tolerations, h.Template.Taints)) {
			out = append(out, h)
		}
	}
	return out
}

func meets(t *capacity.Template, p *capacity.Profile) bool {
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
	return fmt.Sprintf(", last confirmed at %s", last.UTC().Format(time.RFC3339))
}

// place takes nodes for the pods of the set that have no room on Ready nodes, and returns their hints. If the hints have too
// few nodes, it takes nothing and returns a message.
func (s *stock) place(set *PodSet, onNodes int32, fresh []*Hint) (from []*Hint, short string) {
	able := slices.DeleteFunc(slices.Clone(fresh), func(h *Hint) bool { return !s.together(set, h) })
	usable := slices.DeleteFunc(slices.Clone(able), func(h *Hint) bool { return !reaches(h.Availability, s.w.Config.MinAvailability) })
	if len(usable) == 0 {
		return nil, fmt.Sprintf("needs %s; %d available, %s, which is below %s",
			asks(set), s.room(set, able...), able[0].Availability, s.w.Config.MinAvailability)
	}
	wanted, have, sources := int64(set.Count-onNodes), s.room(set, usable...), usable
	if set.Gang() {
		// All members use one offering, as provisioning is atomic only within an offering.
		sources = slices.DeleteFunc(slices.Clone(usable), func(h *Hint) bool { return s.room(set, h) < wanted })
		have = 0
		for _, h := range usable {
			have = max(have, s.room(set, h))
		}
	}
	if have >= wanted {
		for _, h := range sources {
			if n := min(wanted, s.room(set, h)); n > 0 {
				s.take(set, h, int32(n))
				from, wanted = append(from, h), wanted-n
			}
		}
		return from, ""
	}
	short = fmt.Sprintf("needs %s; %d available, %s", asks(set), have, usable[0].Availability)
	if onNodes > 0 {
		short += fmt.Sprintf(", and room for %d on Ready nodes", onNodes)
	}
	var promised int32
	for _, h := range usable {
		promised += min(h.Count, s.world.Ledger.Promised(h.Name, s.w.Key))
	}
	if promised > 0 {
		short += fmt.Sprintf(" (%d nodes are promised to others)", promised)
	}
	return nil, short
}

// room returns how many pods of the set fit on the nodes of the hints.
func (s *stock) room(set *PodSet, hints ...*Hint) (total int64) {
	pod := set.onHint()
	for _, h := range hints {
		var n int64
		for _, a := range s.left[h.Name] {
			each, _ := a.node.Fits(pod)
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
	pod := set.onHint()
	var left []alike
	for _, a := range s.left[h.Name] {
		each, _ := a.node.Fits(pod)
		for each > 0 && pods > 0 && a.count > 0 {
			onEach := min(each, pods)
			full := min(a.count, pods/onEach)
			node := fit.Together([]fit.Node{*a.node})[0]
			node.Take(pod, onEach)
			left = append(left, alike{node: node, count: full})
			pods, a.count = pods-full*onEach, a.count-full
			if a.untouched {
				s.nodes[h.Name] += full
			}
		}
		left = append(left, a)
	}
	s.left[h.Name] = left
}

func (s *stock) promiseMessage(onNodes map[string]int32) string {
	var there int32
	for _, n := range onNodes {
		there += n
	}
	if len(s.nodes) == 0 {
		return fmt.Sprintf("Ready nodes have room for %d pods", there)
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		i := slices.IndexFunc(s.hints, func(h *Hint) bool { return h.Name == name })
		part := fmt.Sprintf("%d × %s (%s", s.nodes[name], name, s.hints[i].Availability)
		if ready := s.hints[i].Ready; ready > 0 {
			part += ", about " + ready.String()
		}
		parts = append(parts, part+")")
	}
	message := "nodes are available: " + strings.Join(parts, ", ")
	if there > 0 {
		message += fmt.Sprintf("; Ready nodes have room for %d pods", there)
	}
	return message
}
