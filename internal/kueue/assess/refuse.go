package assess

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// refuse returns an assessment if the hints have nothing for the set, whatever their counts are: they are stale, none matches, a pod is too
// large for any node, none has its devices, or the configuration rejects a gang that no hint provides at once.
func (p *placer) refuse(set *PodSet) (a Result, refused bool) {
	s := p.stock
	if s.world.FixedNodes {
		return p.refuseOnFixedNodes(set), true
	}
	matching := s.matching(set)
	fresh := s.fresh(matching)
	switch {
	case len(fresh) == 0 && (len(matching) > 0 || len(s.fresh(s.hints)) == 0):
		return Result{Reason: ReasonHintsStale, Text: Needs(set) + "the autoscaler has not confirmed its stock" + s.newest(matching)}, true
	case len(fresh) == 0:
		demanded := describe.Requirements(set.Profile.Requirements)
		return Result{Reason: ReasonNoOffering, Text: Needs(set) + p.roomText(set, "no offering matches"+demanded)}, true
	}
	if proof := tooLarge(set, matching, fresh, s.world); proof != "" {
		return Result{Reason: ReasonPodTooLarge, Text: proof, Outlook: Never}, true
	}
	if !slices.ContainsFunc(fresh, func(h *Hint) bool { return !h.lacksDevices(set) }) {
		return Result{Reason: ReasonNoDevices, Text: Needs(set) + p.roomText(set, "no matching offering has the devices for a pod")}, true
	}
	if slices.ContainsFunc(fresh, func(h *Hint) bool { return s.permits(set, h) }) {
		return a, false
	}
	a = Result{Reason: ReasonNotAtomic, Text: fmt.Sprintf("needs %s at the same time; %s", asks(set), notAtomicText)}
	if s.world.hintsComplete() {
		a.Outlook = Never
	}
	return a, true
}

const notAtomicText = "no matching offering supports atomic provisioning"

// permits reports whether the configuration lets the set have nodes of the hint.
func (s *stock) permits(set *PodSet, h *Hint) bool {
	return s.w.Config.AtomicProvisioning != fleetv1alpha1.AtomicReject || s.together(set, h)
}

// together reports whether the hint provides all nodes of the set at once, or the pods do not need that.
func (s *stock) together(set *PodSet, h *Hint) bool {
	if !set.Gang() || h.Atomic || s.w.Config.AtomicProvisioning == fleetv1alpha1.AtomicWaive {
		return true
	}
	return onOneNode(set, h)
}

func onOneNode(set *PodSet, h *Hint) bool {
	pods, _ := h.Node().Fits(set.OnHint())
	return pods >= set.Count
}

// ListChanged returns when a hint was last created or deleted. More changes may follow: no position shows that a provider or another writer
// has finished.
func (w *World) ListChanged() time.Time {
	last := w.Shrunk
	for i := range w.Hints {
		last = timeutil.Latest(last, w.Hints[i].Created)
	}
	return last
}

// RejectsFrom returns when the list of hints is old enough for a rejection. That is final, so it needs twice the usual time.
func (w *World) RejectsFrom() time.Time { return w.ListChanged().Add(2 * inflight.Settle) }

func (w *World) hintsComplete() bool { return !w.Incomplete && !w.RejectsFrom().After(w.Now) }

// tooLarge returns a message if a pod of the set can never run in its flavor, and otherwise an empty string. This is certain
// only if every matching hint is fresh and the hints are complete.
func tooLarge(set *PodSet, matching, fresh []*Hint, world World) string {
	if len(matching) != len(fresh) || !world.hintsComplete() {
		return ""
	}
	own := provable(set, fresh)
	var largest *Hint
	var most capacity.Resources
	name, amount := describe.Dominant(own)
	for _, h := range fresh {
		room := h.Node().Free
		if own.Fits(room) {
			return ""
		}
		if largest == nil || room[name] > most[name] {
			largest = h
			most = room
		}
	}
	for _, n := range world.Nodes {
		if set.Profile.MatchesLabels(n.Labels) && mayCarry(&n, own) {
			return ""
		}
	}
	if lacking := own.Lacking(most); len(lacking) > 0 && !slices.Contains(lacking, name) {
		name = lacking[0]
		amount = own[name]
	}
	if most[name] == 0 && describe.IsDevice(name) {
		return "" // the nodes with such devices may be missing for the moment
	}
	return fmt.Sprintf("can never run in flavor %s: a pod of set %s requests %s, and the largest available node, %s, has %s",
		set.Flavor, set.Name, describe.Quantity(name, amount), largest.Name, describe.Quantity(name, most[name]))
}

// mayCarry reports whether a node has the resources, or may get them. While a driver starts, its node has none of its devices. Only an
// offering says how many there will be.
func mayCarry(n *podneeds.Template, requests capacity.Resources) bool {
	return !slices.ContainsFunc(requests.Lacking(n.Allocatable), func(name corev1.ResourceName) bool {
		return !describe.IsDevice(name) || n.Allocatable[name] > 0 || podneeds.IsManaged(n.Labels)
	})
}
